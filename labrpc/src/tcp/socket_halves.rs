//! Splits a connection, plain or TLS, into two halves: one for a reading thread and one for a writing thread.

use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::time::{Duration, Instant};

#[cfg(feature = "tls")]
use super::tls;

/// A socket whose reads can share one deadline, so that a sender cannot stall it by trickling single bytes.
pub(super) struct Socket {
    pub(super) stream: Arc<TcpStream>,
    deadline: Option<Instant>,
}

pub(super) struct Input {
    pub(super) socket: Socket,
    #[cfg(feature = "tls")]
    pub(super) tls: Option<tls::Decrypter>,
}

pub(super) struct Output {
    pub(super) stream: Arc<TcpStream>,
    #[cfg(feature = "tls")]
    pub(super) tls: Option<tls::Encrypter>,
}

/// Splits a new connection into read and write halves. Reads fail once the handshake `timeout` has elapsed.
pub(super) fn halves(stream: &Arc<TcpStream>, timeout: Duration) -> (Input, Output) {
    let input = Input {
        socket: Socket { stream: Arc::clone(stream), deadline: Instant::now().checked_add(timeout) },
        #[cfg(feature = "tls")]
        tls: None,
    };
    let output = Output {
        stream: Arc::clone(stream),
        #[cfg(feature = "tls")]
        tls: None,
    };
    (input, output)
}

impl Socket {
    /// Sets a single deadline, `timeout` from now, that applies to all subsequent reads.
    pub(super) fn set_deadline(&mut self, timeout: Duration) {
        self.deadline = Instant::now().checked_add(timeout);
    }

    /// Replaces the deadline with a `timeout` that applies to each read separately.
    pub(super) fn set_idle_timeout(&mut self, timeout: Duration) -> io::Result<()> {
        self.deadline = None;
        self.stream.set_read_timeout(Some(timeout))
    }

    pub(super) fn has_deadline(&self) -> bool {
        self.deadline.is_some()
    }

    /// Returns the next byte without consuming it.
    pub(super) fn peek(&mut self) -> io::Result<u8> {
        let mut byte = [0];
        match self.wait(|stream| stream.peek(&mut byte))? {
            0 => Err(ErrorKind::UnexpectedEof.into()),
            _ => Ok(byte[0]),
        }
    }

    /// Discards input until the other side closes the connection, for at most one second. Closing a socket with unread
    /// data resets the connection, which could prevent the other side from receiving the rejection that we just sent.
    pub(super) fn linger(&mut self) {
        self.set_deadline(Duration::from_secs(1));
        let _ = io::copy(self, &mut io::sink());
    }

    fn wait(&self, mut read: impl FnMut(&TcpStream) -> io::Result<usize>) -> io::Result<usize> {
        loop {
            if let Some(deadline) = self.deadline {
                let remaining =
                    deadline.checked_duration_since(Instant::now()).filter(|remaining| !remaining.is_zero());
                self.stream.set_read_timeout(Some(remaining.ok_or(ErrorKind::TimedOut)?))?;
            }
            match read(&self.stream) {
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                // A timeout is reported as either `WouldBlock` or `TimedOut`, depending on the platform.
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Err(ErrorKind::TimedOut.into()),
                read => return read,
            }
        }
    }
}

impl Read for Socket {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.wait(|mut stream| stream.read(buffer))
    }
}

impl Read for Input {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        #[cfg(feature = "tls")]
        if let Some(tls) = &mut self.tls {
            return tls.read(&mut self.socket, buffer);
        }
        self.socket.read(buffer)
    }
}

impl Output {
    pub(super) fn send(&mut self, bytes: &[u8]) -> io::Result<()> {
        #[cfg(feature = "tls")]
        if let Some(tls) = &self.tls {
            return (&*self.stream).write_all(&tls.encrypt(bytes)?);
        }
        (&*self.stream).write_all(bytes)
    }
}
