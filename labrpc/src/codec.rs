//! Values to bytes and back: the one file that knows the format.
//!
//! It is bincode 2 with its standard configuration: little-endian, small integers
//! in fewer bytes, no field names. Compact and quick, and not self-describing: both
//! sides must have the same types.
//!
//! No other file here names bincode, so that another format needs another version of this file and nothing more.

use std::fmt;

use serde::Serialize;
use serde::de::DeserializeOwned;

/// The bytes of `value`.
///
/// # Panics
///
/// If the type refuses to be encoded. Types that derive `Serialize` do not.
pub fn encode<T: Serialize + ?Sized>(value: &T) -> Vec<u8> {
    /// Most messages fit, and need not grow step by step.
    const USUAL_BYTES: usize = 120;
    let mut bytes = Sink(Vec::with_capacity(USUAL_BYTES));
    bincode::serde::encode_into_writer(value, &mut bytes, bincode::config::standard())
        .unwrap_or_else(|error| panic!("a {} cannot be encoded: {error}", std::any::type_name::<T>()));
    bytes.0
}

/// Not generic, so that it is optimized even where the caller is compiled for a debugger.
struct Sink(Vec<u8>);

impl bincode::enc::write::Writer for Sink {
    fn write(&mut self, bytes: &[u8]) -> Result<(), bincode::error::EncodeError> {
        match bytes {
            [byte] => self.0.push(*byte),
            bytes => self.0.extend_from_slice(bytes),
        }
        Ok(())
    }
}

/// The value that all of `bytes` encode. Everything that [`encode`] has made can be read
/// again, however large it is.
///
/// # Errors
///
/// If they are not the encoding of a `T`: too short, too long, or not of its
/// form. Bytes of another type may happen to fit.
///
/// ```
/// let bytes = labrpc::encode(&(7u64, "seven"));
/// assert_eq!(labrpc::decode::<(u64, String)>(&bytes), Ok((7, "seven".to_owned())));
/// assert!(labrpc::decode::<(u64, String)>(&bytes[1..]).is_err());
/// ```
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, DecodeError> {
    // The bytes come from a program under test: a false length must not allocate what it
    // claims. bincode counts what values take in memory, up to 16 times their bytes
    // here, and knows its limit when it is compiled.
    let decoded = if bytes.len() <= SMALL_BYTES {
        decode_within::<T, { 16 * SMALL_BYTES }>(bytes)
    } else if bytes.len() <= LARGE_BYTES {
        decode_within::<T, { LARGE_BYTES.saturating_mul(16) }>(bytes)
    } else {
        decode_within::<T, { usize::MAX }>(bytes)
    };
    match decoded {
        Ok((value, used)) if used == bytes.len() => Ok(value),
        Ok((_, used)) => Err(DecodeError { why: format!("{} bytes are left over", bytes.len() - used) }),
        Err(error) => Err(DecodeError { why: error.to_string() }),
    }
}

/// Nearly every message is smaller.
const SMALL_BYTES: usize = 4 << 20;
/// Every snapshot is smaller than this.
const LARGE_BYTES: usize = 1 << 30;

/// The value that `bytes` begin with, and how many of them it takes. It may be `LIMIT` bytes
/// large.
fn decode_within<T: DeserializeOwned, const LIMIT: usize>(
    bytes: &[u8],
) -> Result<(T, usize), bincode::error::DecodeError> {
    bincode::serde::decode_from_slice(bytes, bincode::config::standard().with_limit::<LIMIT>())
}

/// Bytes are not the encoding of the type that was asked for.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DecodeError {
    why: String,
}

impl fmt::Display for DecodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "not an encoding of the type asked for: {}", self.why)
    }
}

impl std::error::Error for DecodeError {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_prefix_of_an_encoding_is_refused() {
        let bytes = encode(&(300u32, vec![1u8, 2, 3], Some("text")));
        type Value = (u32, Vec<u8>, Option<String>);
        assert_eq!(decode::<Value>(&bytes), Ok((300, vec![1, 2, 3], Some("text".to_owned()))));
        for len in 0..bytes.len() {
            assert!(decode::<Value>(&bytes[..len]).is_err(), "{len} bytes of {} were taken", bytes.len());
        }
    }

    #[test]
    fn bytes_left_over_are_refused() {
        let mut bytes = encode(&7u64);
        bytes.push(0);
        assert!(decode::<u64>(&bytes).unwrap_err().to_string().contains("1 bytes are left over"));
    }

    /// The last value takes 8 bytes in memory for each encoded byte.
    #[test]
    fn large_values_are_decoded() {
        fn is_read<T: Serialize + DeserializeOwned + PartialEq>(value: &T) -> bool {
            decode::<T>(&encode(value)).as_ref() == Ok(value)
        }
        assert!(is_read(&"x".repeat(65 << 20)));
        assert!(is_read(&vec![7u64; SMALL_BYTES - 10]));
        assert!(is_read(&vec![7u64; 2 * SMALL_BYTES + 1]));
    }

    #[test]
    fn a_false_length_allocates_nothing() {
        let claims_a_terabyte = encode(&(1u64 << 40));
        let at_the_end_of_much = encode(&(vec![0u8; 5 << 20], 1u64 << 40));
        assert!(decode::<Vec<u64>>(&claims_a_terabyte).is_err());
        assert!(decode::<String>(&claims_a_terabyte).is_err());
        assert!(decode::<(Vec<u8>, String)>(&at_the_end_of_much).is_err());
    }
}
