//! Encodes and parses the wire format of a TCP connection: a version line, and then frames.
//!
//! ```text
//! stream = "labrpc 1\n"  frame..                  in each direction; 1 is the version
//! frame  = kind:u8  call:u64  length of name:u32  length of body:u32  name  body
//! ```
//!
//! Integers are little-endian, and calls are numbered from 1. A connection starts with this handshake:
//!
//! 1. The caller sends `Hello` with the name of the intended server and its own handshake data (`Gate::introduction`).
//!    If both sides have handshake data, the server responds with its own `Hello`. To reject the caller, the server
//!    instead sends `Refused` for call 0, with the reason in `name` and its handshake data in `body`.
//! 2. The caller sends `Ping`, and the server responds with `Ping`. If the server sent no `Hello`, this is its first
//!    frame.
//!
//! The caller sends another `Hello` whenever its handshake data changes. The server responds only if it rejects the new
//! data.

use std::io::{self, BufReader, ErrorKind, Read};

use super::limits::SMALL_BYTES;
use crate::connection_error::refusal;

pub(super) const VERSION_LINE: &[u8; 9] = b"labrpc 1\n";
/// The first byte that a caller sends if it uses TLS.
pub(super) const TLS_HANDSHAKE: u8 = 0x16;
/// The size limit in bytes for a frame's `name` field, such as a request's method name. It also limits the body of a
/// handshake (`Hello`) frame.
const NAME_BYTES_MAX: usize = 64 << 10;
/// The maximum combined size of a frame's name and body.
pub(super) const BYTES_MAX: usize = 1 << 30;
/// The maximum capacity that a frame buffer retains between uses.
pub(super) const BUFFER_BYTES_MAX: usize = 4 << 20;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    /// The frame that opens a connection. Its `name` identifies the intended server, and its body identifies the
    /// sender.
    Hello,
    /// A request. The frame's name is the method, and its body holds the arguments.
    Request,
    Reply,
    /// The server rejected a request, and the body contains the reason. If the call number is 0, the server rejected
    /// the whole connection, and the reason is in `name` instead.
    Refused,
    /// The server dropped the request without replying, so the caller treats the call as lost.
    Abandoned,
    /// A ping, or the reply to a ping.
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

    /// Appends the frame to `bytes`. The combined size of its name and body must not exceed [`BYTES_MAX`].
    pub(super) fn write(&self, bytes: &mut Vec<u8>) {
        bytes.push(self.kind as u8);
        bytes.extend(self.call.to_le_bytes());
        bytes.extend((self.name.len() as u32).to_le_bytes());
        bytes.extend((self.body.len() as u32).to_le_bytes());
        bytes.extend_from_slice(self.name.as_bytes());
        bytes.extend_from_slice(self.body);
    }
}

/// Encodes the start of a connection's byte stream: the protocol version line followed by `frames`.
pub(super) fn opening(frames: &[Frame<'_>]) -> Vec<u8> {
    let mut bytes = VERSION_LINE.to_vec();
    frames.iter().for_each(|frame| frame.write(&mut bytes));
    bytes
}

/// The header of a frame, which is read before its body.
#[derive(Clone, Copy)]
pub(super) struct Header {
    pub(super) kind: Kind,
    pub(super) call: u64,
    pub(super) body_bytes: usize,
}

/// A reader that parses frames from a byte stream.
pub(super) struct Frames<R> {
    stream: BufReader<R>,
    name: String,
    body: Vec<u8>,
}

impl<R: Read> Frames<R> {
    pub(super) fn new(stream: R) -> Self {
        // Keep the buffer small, because even idle connections hold one. Larger reads bypass it.
        Self { stream: BufReader::with_capacity(SMALL_BYTES, stream), name: String::new(), body: Vec::new() }
    }

    pub(super) fn get_mut(&mut self) -> &mut R {
        self.stream.get_mut()
    }

    /// Reads and checks the protocol version line at the start of the stream. The error includes a message only if the
    /// other side uses a different version of labrpc.
    pub(super) fn read_version(&mut self) -> io::Result<()> {
        match &self.bytes()? {
            VERSION_LINE => Ok(()),
            [b'l', b'a', b'b', b'r', b'p', b'c', b' ', version @ ..] => {
                let version = version.trim_ascii().escape_ascii();
                Err(refusal(format!("the other side uses version {version} of labrpc, but this side uses version 1")))
            }
            _ => Err(ErrorKind::InvalidData.into()),
        }
    }

    pub(super) fn read(&mut self) -> io::Result<Frame<'_>> {
        let header = self.header()?;
        self.body(header)
    }

    /// Reads the header and the name of the next frame. Call [`body`](Self::body) or [`skip`](Self::skip) next.
    pub(super) fn header(&mut self) -> io::Result<Header> {
        self.body.clear();
        self.body.shrink_to(BUFFER_BYTES_MAX);
        self.name.clear();
        let [kind] = self.bytes()?;
        let kind = *KINDS.get(usize::from(kind)).ok_or(ErrorKind::InvalidData)?;
        let call = u64::from_le_bytes(self.bytes()?);
        let name_bytes = u32::from_le_bytes(self.bytes()?) as usize;
        let body_bytes = u32::from_le_bytes(self.bytes()?) as usize;
        let limit = if kind == Kind::Hello { NAME_BYTES_MAX } else { BYTES_MAX };
        if name_bytes > NAME_BYTES_MAX || body_bytes > limit {
            return Err(ErrorKind::InvalidData.into());
        }
        check_length(self.stream.by_ref().take(name_bytes as u64).read_to_string(&mut self.name)?, name_bytes)?;
        Ok(Header { kind, call, body_bytes })
    }

    /// Returns the `name` field of the frame whose header was read last. For a request, that is the method's name.
    pub(super) fn name(&self) -> &str {
        &self.name
    }

    pub(super) fn body(&mut self, Header { kind, call, body_bytes }: Header) -> io::Result<Frame<'_>> {
        // Grow the buffer as data arrives instead of trusting the length in the header.
        check_length(self.stream.by_ref().take(body_bytes as u64).read_to_end(&mut self.body)?, body_bytes)?;
        Ok(Frame { kind, call, name: &self.name, body: &self.body })
    }

    /// Reads and discards a frame's body.
    pub(super) fn skip(&mut self, header: Header) -> io::Result<()> {
        let skipped = io::copy(&mut self.stream.by_ref().take(header.body_bytes as u64), &mut io::sink())?;
        check_length(skipped as usize, header.body_bytes)
    }

    /// Shrinks the body buffer to free the memory used by a large frame.
    pub(super) fn release(&mut self) {
        self.body.clear();
        self.body.shrink_to(SMALL_BYTES);
    }

    fn bytes<const COUNT: usize>(&mut self) -> io::Result<[u8; COUNT]> {
        let mut bytes = [0; COUNT];
        self.stream.read_exact(&mut bytes).map(|()| bytes)
    }
}

fn check_length(read: usize, expected: usize) -> io::Result<()> {
    if read == expected { Ok(()) } else { Err(ErrorKind::UnexpectedEof.into()) }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig {
            rng_seed: RngSeed::Fixed(1),
            failure_persistence: None,
            ..ProptestConfig::default()
        })]

        #[test]
        fn a_frame_is_read_whole_or_not_at_all(
            kind in 0..KINDS.len(), call: u64, name: String, body: Vec<u8>, cut in 1..18_usize
        ) {
            let frame = Frame { kind: KINDS[kind], call, name: &name, body: &body };
            let bytes = opening(&[frame, frame]);
            let mut frames = Frames::new(&bytes[..bytes.len() - cut]);
            frames.read_version().unwrap();
            prop_assert_eq!(frames.read().unwrap(), frame);
            prop_assert!(frames.read().is_err());
        }

        #[test]
        fn a_corrupt_length_allocates_little(bytes in prop::collection::vec(prop_oneof![Just(0), 0..6_u8], 0..60)) {
            prop_assert!(Frames::new(&bytes[..]).read_version().is_err());
            let mut frames = Frames::new(&bytes[..]);
            while frames.read().is_ok() {}
            prop_assert!(frames.name.capacity() + frames.body.capacity() < 1 << 16);
        }
    }
}
