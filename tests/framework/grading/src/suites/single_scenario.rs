//! Runs a single scenario (a scripted sequence of faults) from an adversary test as a separate test.
//!
//! The separate test is named after the arguments that select it, such as `adversary_2b --only 3`, so results that are
//! grouped by test name never confuse it with the full test. It earns no points, and does not have to reach the full
//! test's coverage goals.
//!
//! Scenarios are defined in `adversary`.

use parking_lot::Mutex;

use super::{LabTest, Registry, Setup, adversary};

/// The separator between a test's name and the number of the one scenario to run, as in `adversary_2b --only 3`.
const ONLY: &str = " --only ";

impl LabTest {
    /// Returns the names of this test's scenarios (scripted sequences of faults), in the order of their numbers. Only
    /// adversary tests have any.
    pub fn scenarios(&self) -> Vec<&'static str> {
        adversary::scenarios(self.name)
    }

    /// Returns a variant of this fault-injecting test that runs only the scenario with this number.
    ///
    /// # Errors
    ///
    /// If the test has no such scenario.
    pub fn only(&'static self, number: u64) -> Result<&'static Self, String> {
        // The variants are leaked to make them `'static`, so cache them to leak each only once.
        static KNOWN: Mutex<Vec<&LabTest>> = Mutex::new(Vec::new());
        let (name, scenarios) = (self.name, self.scenarios());
        if scenarios.is_empty() {
            return Err(format!("{name} has no scenarios to select; use an adversary test, such as adversary_2a"));
        }
        if usize::try_from(number).ok().and_then(|number| scenarios.get(number)).is_none() {
            let listed = scenarios.iter().enumerate().map(|(number, name)| format!("{number} {name}"));
            let listed = listed.collect::<Vec<_>>().join(", ");
            return Err(format!("{name} has no scenario {number}; its scenarios are {listed}"));
        }
        let name = format!("{name}{ONLY}{number}");
        let mut known = KNOWN.lock();
        if let Some(test) = known.iter().find(|test| test.name == name) {
            return Ok(test);
        }
        let setup = Setup { only: Some(number), ..self.setup };
        let test = Self { name: name.leak(), setup, points: 0, must_see: &[], ..*self };
        known.push(Box::leak(Box::new(test)));
        Ok(known[known.len() - 1])
    }
}

impl Registry {
    /// Looks up a name such as `adversary_2b --only 3`, which selects one scenario of a test.
    pub(super) fn find_only(&self, name: &str) -> Option<&'static LabTest> {
        let (whole, number) = name.split_once(ONLY)?;
        self.find(whole)?.only(number.parse().ok()?).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::adversary::TESTS;

    #[test]
    fn a_wrong_scenario_is_answered_with_the_list() {
        let find = |name| TESTS.iter().chain(crate::suites::swarm::TESTS).find(|test| test.name == name);
        let ask = |name, number| find(name).expect("it is there").only(number).expect_err("there is none");
        assert!(ask("swarm_2a", 0).starts_with("swarm_2a has no scenarios"));
        let error = ask("adversary_2d", 800);
        assert!(
            error.starts_with("adversary_2d has no scenario 800; its scenarios are 0 snapshot, 1 snapshot, "),
            "{error}"
        );
    }
}
