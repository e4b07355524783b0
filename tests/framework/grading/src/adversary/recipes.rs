//! Defines, for each lab part, which faults the adversary may inject and which scenarios it runs.
//!
//! Scenarios are numbered from 0 in the order of the recipe's `bag` list, and a scenario that runs twice gets two
//! numbers. The number selects the scenario's random stream. Add new scenarios at the end of the list, so that the
//! existing ones keep their numbers and behave as before for every seed.

use super::allowed::Allowed;
use super::scenarios::ScenarioKind::{self, *};

/// The configuration of one lab part's adversary: its allowed faults, cluster sizes and scenarios.
#[derive(Clone, Copy, Debug)]
pub struct Recipe {
    /// The faults that the adversary may cause.
    pub allowed: Allowed,
    /// The cluster sizes from which each run draws one.
    pub servers: &'static [usize],
    /// The fault scenarios of a run, each with the number of times that it is played. They are played in random order.
    pub bag: &'static [(ScenarioKind, usize)],
}

impl Recipe {
    /// Lists the fault scenarios of a run, each as often as it is played. A scenario's position in this list is its
    /// number.
    pub fn scenarios(&self) -> impl Iterator<Item = ScenarioKind> {
        self.bag.iter().flat_map(|(kind, times)| std::iter::repeat_n(*kind, *times))
    }
}

/// The adversary's configuration for lab 2A.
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

/// The adversary's configuration for lab 2B.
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

/// The adversary's configuration for lab 2C.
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

/// The adversary's configuration for lab 2D.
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

/// The adversary's configuration for lab 2E.
pub const RECIPE_2E: Recipe = Recipe {
    allowed: Allowed { commands: true, crashes: true, snapshots: true },
    servers: &[5, 6, 7],
    bag: &[(InterruptedChange, 5), (RivalChanges, 2), (AllCrash, 1), (Churn, 1), (Flap, 1)],
};

/// The adversary's configuration for lab 3A.
pub const RECIPE_3A: Recipe = Recipe {
    allowed: Allowed { commands: true, crashes: true, snapshots: false },
    servers: &[3, 3, 5],
    bag: &[(OldLeader, 2), (Flap, 1), (AllCrash, 1), (Churn, 1), (OneWay, 1)],
};

/// The adversary's configuration for lab 3B.
pub const RECIPE_3B: Recipe = Recipe {
    allowed: Allowed { commands: true, crashes: true, snapshots: true },
    servers: &[3, 3, 5],
    bag: &[(Snapshot, 2), (OldLeader, 1), (AllCrash, 1), (Churn, 1), (Lag, 1)],
};
