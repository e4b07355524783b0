//! Defines [`Shard`], the portion of a sweep or of a class's submissions that is assigned to one machine.

use std::fmt;

use serde::{Deserialize, Serialize};

const COUNT_MAX: u32 = 100_000;

/// One of several equal shares of a job. It is written `I/N`, where `I` counts from 1.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Shard {
    /// The number of this shard, from 1 to `count`.
    pub number: u32,
    /// The total number of shards.
    pub count: u32,
}

impl Shard {
    /// The only shard of a job that is not divided.
    pub const WHOLE: Self = Self { number: 1, count: 1 };

    /// Returns true if the job's item at the zero-based `position` belongs to this shard.
    pub fn has(self, position: u64) -> bool {
        position % u64::from(self.count) == u64::from(self.number - 1)
    }

    /// Returns all shards of the job that this shard belongs to.
    pub fn siblings(self) -> impl Iterator<Item = Self> {
        (1..=self.count).map(move |number| Self { number, ..self })
    }
}

impl fmt::Display for Shard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.number, self.count)
    }
}

impl std::str::FromStr for Shard {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let numbers = text.split_once('/').and_then(|(number, count)| number.parse().ok().zip(count.parse().ok()));
        match numbers {
            Some((_, count)) if count > COUNT_MAX => Err(format!("the number of shards cannot exceed {COUNT_MAX}")),
            Some((number, count)) if (1..=count).contains(&number) => Ok(Self { number, count }),
            _ => Err("expected I/N with I between 1 and N, such as 2/4".to_owned()),
        }
    }
}

impl From<Shard> for String {
    fn from(shard: Shard) -> Self {
        shard.to_string()
    }
}

impl TryFrom<String> for Shard {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_item_belongs_to_one_shard() {
        for count in 1..9 {
            let first: Shard = format!("1/{count}").parse().unwrap();
            assert!((0..50).all(|position| first.siblings().filter(|shard| shard.has(position)).count() == 1));
            assert!(first.siblings().all(|shard| shard.to_string().parse() == Ok(shard)));
        }
        for wrong in ["0/4", "5/4", "1/0", "2", "2/", "-1/4", "1/4/4", "1/100001", "1/99999999999"] {
            assert!(wrong.parse::<Shard>().is_err(), "{wrong}");
        }
    }
}
