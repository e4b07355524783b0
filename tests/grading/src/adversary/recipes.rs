//! The faults that the adversary of each part may cause, and the scenarios that it plays.
//!
//! A scenario is known by its number: its place in the bag, from 0 on. A scenario that is played
//! twice has two numbers. Its random numbers come from a stream with that number. So add a new
//! scenario at the end of a bag: then the others keep their numbers, and do the same as before
//! under each seed.

use super::scenarios::ScenarioKind::{self, *};

/// The permissions of a part's adversary.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Allowed {
    /// Commands may be started.
    pub commands: bool,
    /// Servers may crash. If not, they are isolated instead.
    pub crashes: bool,
    /// Services make snapshots.
    pub snapshots: bool,
}

/// The recipe for the adversary of one part.
#[derive(Clone, Copy, Debug)]
pub struct Recipe {
    /// The faults that the adversary may cause.
    pub allowed: Allowed,
    /// The number of servers: one of these.
    pub servers: &'static [usize],
    /// The scenarios, each with the number of times that it is played. The order is random.
    pub bag: &'static [(ScenarioKind, usize)],
}

impl Recipe {
    /// Every scenario of a run, by its number.
    pub fn scenarios(&self) -> impl Iterator<Item = ScenarioKind> {
        self.bag.iter().flat_map(|(kind, times)| std::iter::repeat_n(*kind, *times))
    }
}

/// Elections: cuts and delays, and no commands.
pub const RECIPE_2A: Recipe = Recipe {
    allowed: Allowed { commands: false, crashes: false, snapshots: false },
    servers: &[3, 5, 5, 7],
    bag: &[
        (Contest, 1),
        (OldLeader, 1),
        (Flap, 1),
        (OneWay, 1),
        (Churn, 1),
        (Lag, 1),
        (LateRequest, 2),
        (LateVote, 2),
        (Bump, 2),
    ],
};

/// Logs: cuts and delays.
pub const RECIPE_2B: Recipe = Recipe {
    allowed: Allowed { commands: true, crashes: false, snapshots: false },
    servers: &[3, 5, 5, 5, 5],
    bag: &[
        (Figure8, 1),
        (OldLeader, 2),
        (StaleReply, 2),
        (Contest, 1),
        (Flap, 1),
        (Churn, 1),
        (OneWay, 1),
        (Lag, 1),
        (LateRequest, 1),
        (Bump, 1),
    ],
};

/// Logs: cuts, delays and crashes.
pub const RECIPE_2C: Recipe = Recipe {
    allowed: Allowed { commands: true, crashes: true, snapshots: false },
    servers: &[3, 5, 5, 5, 5],
    bag: &[
        (Figure8, 2),
        (DoubleVote, 2),
        (OldLeader, 1),
        (StaleReply, 2),
        (AllCrash, 1),
        (Flap, 1),
        (Churn, 1),
        (Lag, 1),
        (LateRequest, 1),
        (LostAck, 2),
        (LargeCommand, 1),
    ],
};

/// Snapshots: cuts, delays and crashes.
pub const RECIPE_2D: Recipe = Recipe {
    allowed: Allowed { commands: true, crashes: true, snapshots: true },
    servers: &[3, 3, 5],
    bag: &[
        (Snapshot, 4),
        (AllCrash, 1),
        (Lag, 1),
        (Churn, 1),
        (OldLeader, 1),
        (Overlap, 1),
        (Idle, 1),
        (RefusedSnapshot, 1),
    ],
};

/// Changes of members: cuts, delays and crashes, with snapshots.
pub const RECIPE_2E: Recipe = Recipe {
    allowed: Allowed { commands: true, crashes: true, snapshots: true },
    servers: &[5, 6, 7],
    bag: &[(InterruptedChange, 5), (RivalChanges, 2), (AllCrash, 1), (Churn, 1), (Flap, 1)],
};

/// The key-value service: clients that call again, and leaders that cannot answer their calls.
pub const RECIPE_3A: Recipe = Recipe {
    allowed: Allowed { commands: true, crashes: true, snapshots: false },
    servers: &[3, 3, 5],
    bag: &[(OldLeader, 2), (Flap, 1), (AllCrash, 1), (Churn, 1), (OneWay, 1)],
};

/// The key-value service with snapshots.
pub const RECIPE_3B: Recipe = Recipe {
    allowed: Allowed { commands: true, crashes: true, snapshots: true },
    servers: &[3, 3, 5],
    bag: &[(Snapshot, 2), (OldLeader, 1), (AllCrash, 1), (Churn, 1), (Lag, 1)],
};
