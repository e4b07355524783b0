//! Encodes values as bytes for the network and for disks. This is the only file in the crate that uses bincode.
//!
//! The format is bincode 2.0's standard configuration, used through serde. It contains no field names or type tags, so
//! both sides must use the same types.
//!
//! | value | bytes |
//! |---|---|
//! | `u8`, `i8`, `bool` | one byte; false is 0 and true is 1 |
//! | a wider unsigned integer below 251 | one byte |
//! | a larger one | the byte 251, 252, 253 or 254, then the value in 2, 4, 8 or 16 bytes, little-endian |
//! | a wider signed integer `n` | the unsigned integer `2n`, or `-2n - 1` if `n` is negative (zigzag) |
//! | `f32`, `f64` | IEEE 754, little-endian |
//! | `char` | its UTF-8 bytes |
//! | a string, bytes, a sequence, a map | the length as an integer, then the UTF-8 bytes, the items, or the pairs |
//! | a struct, a tuple, an array, `()` | the fields in order, and nothing else |
//! | an `Option` | the byte 0, or the byte 1 and the value |
//! | an enum | the index of the variant as an integer, then its fields |
//!
//! bincode is no longer maintained. Its final release, 3.0.0, contains only a notice to that effect and does not
//! compile. We stay on 2.0 because existing logs and snapshots use its format. Any replacement must pass the test
//! `the_format_is_as_documented` below.

use std::fmt;

use bincode::de::read::{BorrowReader, Reader};
use bincode::de::{BorrowDecode, Decoder, DecoderImpl};
use bincode::serde::BorrowCompat;
use labsim::record::{self, flow};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The initial capacity of a request's buffer. Most requests fit, so the buffer rarely needs to grow.
pub(crate) const MESSAGE_CAPACITY: usize = 1000;
/// The initial capacity of other buffers. It is small, because their owner may keep them for a long time.
pub(crate) const SMALL_CAPACITY: usize = 120;

/// Encodes `value` as bytes.
///
/// # Panics
///
/// Panics if the type's `Serialize` implementation fails, which a derived one never does.
#[track_caller]
pub fn encode<T: Serialize + ?Sized>(value: &T) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(SMALL_CAPACITY);
    encode_into(value, &mut bytes);
    flow::note_bytes("encode", &bytes);
    bytes
}

/// Encodes a request. Unlike [`encode`], it records nothing, because messages have their own events.
pub(crate) fn encode_message<T: Serialize + ?Sized>(value: &T) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(MESSAGE_CAPACITY);
    encode_into(value, &mut bytes);
    bytes
}

/// Appends the encoding of `value` to `bytes`. This saves an allocation per value when many values share a buffer.
///
/// # Panics
///
/// Panics in the same case as [`encode`].
///
/// ```
/// let mut bytes = labrpc::encode(&7u64);
/// labrpc::encode_into("seven", &mut bytes);
/// assert_eq!(bytes, labrpc::encode(&(7u64, "seven")));
/// ```
pub fn encode_into<T: Serialize + ?Sized>(value: &T, bytes: &mut Vec<u8>) {
    bincode::serde::encode_into_writer(value, Sink(bytes), bincode::config::standard())
        .unwrap_or_else(|error| panic!("cannot encode a value of type {}: {error}", std::any::type_name::<T>()));
}

/// The buffer that `encode` writes to. This type is not generic, so it is compiled at this crate's optimization level
/// even if the calling crate is unoptimized.
struct Sink<'a>(&'a mut Vec<u8>);

impl Sink<'_> {
    #[inline(never)] // Keeps the common case in `write` short.
    fn append(&mut self, bytes: &[u8]) {
        self.0.extend_from_slice(bytes);
    }
}

impl bincode::enc::write::Writer for Sink<'_> {
    fn write(&mut self, bytes: &[u8]) -> Result<(), bincode::error::EncodeError> {
        match bytes {
            // Most writes are a single byte. The guard lets the compiler omit the code that grows the buffer.
            [byte] if self.0.len() < self.0.capacity() => self.0.push(*byte),
            bytes => self.append(bytes),
        }
        Ok(())
    }
}

/// Decodes a value, consuming all of `bytes`. Accepts any output of [`encode`], regardless of size.
///
/// # Errors
///
/// Returns an error if the input is too short, too long or not a valid `T`. Bytes that were encoded from a different
/// type may happen to decode successfully.
///
/// ```
/// let bytes = labrpc::encode(&(7u64, "seven"));
/// assert_eq!(labrpc::decode::<(u64, String)>(&bytes), Ok((7, "seven".to_owned())));
/// assert!(labrpc::decode::<(u64, String)>(&bytes[1..]).is_err());
/// ```
#[track_caller]
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, DecodeError> {
    flow::note_bytes("decode", bytes);
    decode_message(bytes)
}

/// Decodes a request or a reply. Unlike [`decode`], it records nothing.
pub(crate) fn decode_message<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, DecodeError> {
    // The bytes come from the program under test, so a corrupt length prefix must not trigger a huge allocation.
    // bincode's limit applies to the decoded size in memory, which can be up to 16 times the encoded size. The limit
    // must be a compile-time constant, so choose one of three based on the input size.
    let decoded = if bytes.len() <= SMALL_BYTES {
        decode_within::<T, { 16 * SMALL_BYTES }>(bytes)
    } else if bytes.len() <= LARGE_BYTES {
        decode_within::<T, { LARGE_BYTES.saturating_mul(16) }>(bytes)
    } else {
        decode_within::<T, { usize::MAX }>(bytes)
    };
    match decoded {
        Ok((value, 0)) => Ok(value),
        Ok((_, left)) => Err(DecodeError { why: format!("{left} bytes are left over") }),
        Err(error) => Err(DecodeError { why: error.to_string() }),
    }
}

/// Decodes the reply from `method`. Panics if the reply cannot be decoded as an `R`.
pub(crate) fn decode_reply<R: DeserializeOwned>(method: &str, reply: &[u8]) -> R {
    decode_message(reply).unwrap_or_else(|error| {
        record_wrong_type();
        panic!("cannot decode the reply to {method} as {}: {error}", std::any::type_name::<R>())
    })
}

/// Marks this thread's latest `deliver` event as a type mismatch, so that a report can point to the call.
pub(crate) fn record_wrong_type() {
    record::amend(record::last(), || vec![("has_wrong_type", true.into())]);
}

/// Inputs up to this size are decoded with a memory limit of `16 * SMALL_BYTES`, which prevents a corrupt length from
/// causing a huge allocation. Nearly all messages are in this range.
const SMALL_BYTES: usize = 4 << 20;
/// The size above which input is decoded without a memory limit. Every snapshot is smaller.
const LARGE_BYTES: usize = 1 << 30;

/// Decodes a value, and fails if it would take more than `LIMIT` bytes in memory. Returns the value and the number of
/// input bytes that are left over.
fn decode_within<T: DeserializeOwned, const LIMIT: usize>(
    bytes: &[u8],
) -> Result<(T, usize), bincode::error::DecodeError> {
    let mut decoder = DecoderImpl::new(Source(bytes), bincode::config::standard().with_limit::<LIMIT>(), ());
    let BorrowCompat(value) = BorrowCompat::borrow_decode(&mut decoder)?;
    Ok((value, decoder.reader().0.len()))
}

/// The input that `decode` has yet to read. Unlike bincode's own reader, it is not inlined into the calling crate, so it
/// is compiled at this crate's optimization level.
struct Source<'a>(&'a [u8]);

impl Source<'_> {
    #[inline(never)] // Keeps the common case in `read` short.
    fn read_many(&mut self, bytes: &mut [u8]) -> Result<(), bincode::error::DecodeError> {
        bytes.copy_from_slice(self.take_bytes(bytes.len())?);
        Ok(())
    }
}

impl Reader for Source<'_> {
    fn read(&mut self, bytes: &mut [u8]) -> Result<(), bincode::error::DecodeError> {
        // Most reads are a single byte.
        if let [byte] = bytes
            && let Some(first) = self.0.split_off_first()
        {
            *byte = *first;
            return Ok(());
        }
        self.read_many(bytes)
    }
}

impl<'a> BorrowReader<'a> for Source<'a> {
    fn take_bytes(&mut self, length: usize) -> Result<&'a [u8], bincode::error::DecodeError> {
        let additional = length.saturating_sub(self.0.len());
        self.0.split_off(..length).ok_or(bincode::error::DecodeError::UnexpectedEnd { additional })
    }
}

/// The error returned by [`decode`] when the bytes do not encode a value of the requested type.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DecodeError {
    why: String,
}

impl fmt::Display for DecodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "cannot decode the bytes as the requested type: {}", self.why)
    }
}

impl std::error::Error for DecodeError {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_format_is_as_documented() {
        assert_eq!(encode(&(255u8, -1i8, true, 250u64, 251u16)), [255, 255, 1, 250, 251, 251, 0]);
        assert_eq!(encode(&(1u64 << 16, 1usize << 31)), [252, 0, 0, 1, 0, 252, 0, 0, 0, 128]);
        assert_eq!(encode(&(1u64 << 32)), [253, 0, 0, 0, 0, 1, 0, 0, 0]);
        assert_eq!(encode(&(1u128 << 64)), [&[254][..], &(1u128 << 64).to_le_bytes()].concat());
        assert_eq!(encode(&(3i32, -3i64, 1f32, 'é')), [6, 5, 0, 0, 0x80, 0x3f, 0xc3, 0xa9]);
        let map = std::collections::BTreeMap::from([(4u32, 5u32)]);
        assert_eq!(encode(&("a", vec![7u32], map, [8u32, 9], ())), [1, b'a', 1, 7, 1, 4, 5, 8, 9]);
        assert_eq!(encode(&(None::<u32>, Some(7u32), Err::<(), u32>(9))), [0, 1, 7, 1, 9]);
    }

    #[test]
    fn every_prefix_of_an_encoding_is_rejected() {
        let bytes = encode(&(300u32, vec![1u8, 2, 3], Some("text")));
        type Value = (u32, Vec<u8>, Option<String>);
        assert_eq!(decode::<Value>(&bytes), Ok((300, vec![1, 2, 3], Some("text".to_owned()))));
        for len in 0..bytes.len() {
            assert!(decode::<Value>(&bytes[..len]).is_err(), "{len} bytes of {} were taken", bytes.len());
        }
    }

    /// A hand-written `Deserialize` often borrows a string or bytes, and converts them to an owned value.
    #[test]
    fn a_value_may_borrow_its_input_while_it_is_decoded() {
        #[derive(PartialEq, Debug)]
        struct Lengths(usize, usize);
        impl<'de> serde::Deserialize<'de> for Lengths {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                let (text, bytes) = <(&str, &[u8])>::deserialize(deserializer)?;
                Ok(Self(text.len(), bytes.len()))
            }
        }
        assert_eq!(decode(&encode(&("text", vec![1u8, 2]))), Ok(Lengths(4, 2)));
    }

    #[test]
    fn trailing_bytes_are_rejected() {
        let mut bytes = encode(&7u64);
        bytes.push(0);
        assert!(decode::<u64>(&bytes).unwrap_err().to_string().contains("1 bytes are left over"));
    }

    /// Large values can be decoded, even those that take 8 bytes in memory for each encoded byte.
    #[test]
    fn large_values_are_decoded() {
        fn round_trips<T: Serialize + DeserializeOwned + PartialEq>(value: &T) -> bool {
            decode::<T>(&encode(value)).as_ref() == Ok(value)
        }
        assert!(round_trips(&"x".repeat(65 << 20)));
        assert!(round_trips(&vec![7u64; SMALL_BYTES - 10]));
        assert!(round_trips(&vec![7u64; 2 * SMALL_BYTES + 1]));
    }

    #[test]
    fn a_corrupt_length_allocates_nothing() {
        let claims_a_terabyte = encode(&(1u64 << 40));
        let after_large_prefix = encode(&(vec![0u8; 5 << 20], 1u64 << 40));
        assert!(decode::<Vec<u64>>(&claims_a_terabyte).is_err());
        assert!(decode::<String>(&claims_a_terabyte).is_err());
        assert!(decode::<(Vec<u8>, String)>(&after_large_prefix).is_err());
    }
}
