//! The bytes on a connection.
//!
//! ```text
//! stream = "labrpc 1\n"  frame..                  in each direction; 1 is the version
//! frame  = kind:u8  call:u64  length of name:u32  length of body:u32  name  body
//! ```
//!
//! Numbers are little-endian. The caller's first frame is a `Hello`.
//!
//! Boundary: bytes. Knows no socket.

use std::io::{self, BufReader, ErrorKind, Read};

pub(super) const GREETING: &[u8; 9] = b"labrpc 1\n";
/// The most bytes in a name and a body together.
pub(super) const BYTES_MAX: usize = 1 << 30;
/// A buffer that has grown beyond this is not kept.
pub(super) const BUFFER_BYTES_MAX: usize = 4 << 20;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    /// Names the server that is meant.
    Hello,
    /// Names a method; the body has its arguments.
    Request,
    Reply,
    /// The request was not understood.
    Refused,
    /// There will be no reply.
    Abandoned,
    /// Asks for a sign of life, or is one.
    Ping,
}

const KINDS: [Kind; 6] = [Kind::Hello, Kind::Request, Kind::Reply, Kind::Refused, Kind::Abandoned, Kind::Ping];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Frame<'a> {
    pub(super) kind: Kind,
    pub(super) call: u64,
    pub(super) name: &'a str,
    pub(super) body: &'a [u8],
}

impl Frame<'_> {
    pub(super) fn empty(kind: Kind, call: u64) -> Self {
        Self { kind, call, name: "", body: &[] }
    }

    /// It must not have more than [`BYTES_MAX`].
    pub(super) fn write(&self, bytes: &mut Vec<u8>) {
        bytes.push(self.kind as u8);
        bytes.extend(self.call.to_le_bytes());
        bytes.extend((self.name.len() as u32).to_le_bytes());
        bytes.extend((self.body.len() as u32).to_le_bytes());
        bytes.extend_from_slice(self.name.as_bytes());
        bytes.extend_from_slice(self.body);
    }
}

/// Reads one frame after the other.
pub(super) struct Frames<R> {
    stream: BufReader<R>,
    last: Vec<u8>,
}

impl<R: Read> Frames<R> {
    /// Reads the greeting.
    pub(super) fn new(stream: R) -> io::Result<Self> {
        let mut frames = Self { stream: BufReader::with_capacity(64 << 10, stream), last: Vec::new() };
        if frames.bytes()? == *GREETING { Ok(frames) } else { Err(ErrorKind::InvalidData.into()) }
    }

    pub(super) fn read(&mut self) -> io::Result<Frame<'_>> {
        self.last.clear();
        self.last.shrink_to(BUFFER_BYTES_MAX);
        let [kind] = self.bytes()?;
        let kind = *KINDS.get(usize::from(kind)).ok_or(ErrorKind::InvalidData)?;
        let call = u64::from_le_bytes(self.bytes()?);
        let name = u32::from_le_bytes(self.bytes()?);
        let length = u64::from(name) + u64::from(u32::from_le_bytes(self.bytes()?));
        // Memory is taken as the bytes come, not as they are announced.
        if length > BYTES_MAX as u64 || self.stream.by_ref().take(length).read_to_end(&mut self.last)? as u64 != length
        {
            return Err(ErrorKind::InvalidData.into());
        }
        let (name, body) = self.last.split_at(name as usize);
        Ok(Frame { kind, call, name: std::str::from_utf8(name).map_err(|_| ErrorKind::InvalidData)?, body })
    }

    fn bytes<const COUNT: usize>(&mut self) -> io::Result<[u8; COUNT]> {
        let mut bytes = [0; COUNT];
        self.stream.read_exact(&mut bytes).map(|()| bytes)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn a_frame_is_read_whole_or_not_at_all(kind in 0..KINDS.len(), call: u64, name: String, body: Vec<u8>, cut in 1..18_usize) {
            let frame = Frame { kind: KINDS[kind], call, name: &name, body: &body };
            let mut bytes = GREETING.to_vec();
            frame.write(&mut bytes);
            frame.write(&mut bytes);
            let mut frames = Frames::new(&bytes[..bytes.len() - cut]).unwrap();
            prop_assert_eq!(frames.read().unwrap(), frame);
            prop_assert!(frames.read().is_err());
        }

        #[test]
        fn a_false_length_takes_no_memory(bytes in prop::collection::vec(prop_oneof![Just(0), 0..6_u8], 0..60)) {
            prop_assert!(Frames::new(&bytes[..]).is_err());
            let mut frames = Frames::new(GREETING.chain(&bytes[..])).unwrap();
            while frames.read().is_ok() {}
            prop_assert!(frames.last.capacity() < 1 << 16);
        }
    }
}
