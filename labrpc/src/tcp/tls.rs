//! Mutual TLS 1.3 using rustls. Both sides present a certificate signed by the same certificate authority.
//!
//! A certificate identifies its holder's role (server or client), not its address. Every server certificate uses the
//! name `SERVER_NAME`, so it is up to a [`Gate`](super::Gate) to verify which server answered.
//!
//! The reader and writer threads share the rustls state behind a lock, which neither holds while blocked on the socket.
//! After the handshake, only the writer thread sends data, so TLS records stay in order.

use std::io::{self, ErrorKind, Read, Write};
use std::ops::Range;
use std::sync::Arc;

use parking_lot::Mutex;
use rustls::client::danger::ServerCertVerifier;
use rustls::client::{Resumption, WebPkiServerVerifier, verify_server_name};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use rustls::{
    AlertDescription, CertificateError, ClientConfig, ClientConnection, Connection, Error, RootCertStore, ServerConfig,
    ServerConnection,
};

use super::admission_policy::Role;
use super::socket_halves::{Input, Output, Socket};
use crate::connection_error::refusal;

/// The DNS name that marks a certificate as a server's certificate. No real host has this name.
pub(super) const SERVER_NAME: &str = "server.labrpc.invalid";

/// The TLS settings of a process: its certificate, its key, and the certificate authority that it trusts.
#[derive(Clone, Debug)]
pub struct Tls {
    calling: Arc<ClientConfig>,
    serving: Arc<ServerConfig>,
    verifier: Arc<WebPkiServerVerifier>,
    caller_verifier: Arc<dyn ClientCertVerifier>,
    chain: Vec<CertificateDer<'static>>,
}

#[allow(deprecated, reason = "ring has no post-quantum key exchange, and builds much faster than aws-lc")]
fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

fn server_name() -> ServerName<'static> {
    ServerName::try_from(SERVER_NAME).expect("it is a DNS name")
}

fn certificates(pem: &str, what: &str) -> io::Result<Vec<CertificateDer<'static>>> {
    let all: Option<Vec<_>> = CertificateDer::pem_slice_iter(pem.as_bytes()).map(Result::ok).collect();
    all.filter(|all| !all.is_empty()).ok_or_else(|| refusal(format!("{what} is not a valid PEM certificate")))
}

impl Tls {
    /// Parses the authority's certificate and this process's certificate and key, all in PEM format. `authority` may
    /// contain several certificates, all of which are trusted.
    ///
    /// # Errors
    ///
    /// Fails if an argument cannot be parsed or the key does not match the certificate.
    pub fn new(authority: &str, certificate: &str, key: &str) -> io::Result<Self> {
        let unusable = |error: Error| match error {
            Error::InconsistentKeys(_) => refusal("the key does not match the certificate"),
            error => refusal(error.to_string()),
        };
        let mut roots = RootCertStore::empty();
        certificates(authority, "the authority")?.into_iter().try_for_each(|root| roots.add(root)).map_err(unusable)?;
        let roots = Arc::new(roots);
        let provider = provider();
        let chain = certificates(certificate, "the certificate")?;
        let key = PrivateKeyDer::from_pem_slice(key.as_bytes())
            .map_err(|_| refusal("the key is not a valid PEM private key"))?;

        let verifier = WebPkiServerVerifier::builder_with_provider(Arc::clone(&roots), Arc::clone(&provider));
        let verifier = verifier.build().map_err(io::Error::other)?;
        let mut calling = ClientConfig::builder_with_provider(Arc::clone(&provider))
            .with_protocol_versions(&[&rustls::version::TLS13])
            .map_err(unusable)?
            .with_webpki_verifier(Arc::clone(&verifier))
            .with_client_auth_cert(chain.clone(), key.clone_key())
            .map_err(unusable)?;
        let callers = WebPkiClientVerifier::builder_with_provider(roots, Arc::clone(&provider));
        let caller_verifier = callers.build().map_err(io::Error::other)?;
        let mut serving = ServerConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&rustls::version::TLS13])
            .map_err(unusable)?
            .with_client_cert_verifier(Arc::clone(&caller_verifier))
            .with_single_cert(chain.clone(), key)
            .map_err(unusable)?;
        // Disable session resumption, because a resumed session could outlive its certificate.
        (calling.resumption, serving.send_tls13_tickets) = (Resumption::disabled(), 0);
        Ok(Self { calling: Arc::new(calling), serving: Arc::new(serving), verifier, caller_verifier, chain })
    }

    /// Checks that other processes will accept this process's certificate on both incoming and outgoing connections.
    ///
    /// # Errors
    ///
    /// Returns the reason why the certificate would be rejected.
    pub fn check_for_server(&self) -> io::Result<()> {
        let (own, others) = (&self.chain[0], &self.chain[1..]);
        let checked = self.verifier.verify_server_cert(own, others, &server_name(), &[], UnixTime::now());
        checked.map_err(|error| explain(&error, "caller", "server"))?;
        match self.caller_verifier.verify_client_cert(own, others, UnixTime::now()) {
            Ok(_) => Ok(()),
            Err(_) => Err(refusal(
                "the server's certificate must also allow client authentication so that it can call other servers",
            )),
        }
    }

    /// Performs the client side of the TLS handshake. If the server rejects our certificate, the first read fails.
    pub(super) fn connect(&self, input: &mut Input, output: &mut Output) -> io::Result<()> {
        let session = ClientConnection::new(Arc::clone(&self.calling), server_name()).map_err(io::Error::other)?;
        shake_hands(session.into(), input, output).map(drop)
    }

    /// Performs the server side of the TLS handshake and returns the role from the caller's certificate.
    pub(super) fn accept(&self, input: &mut Input, output: &mut Output) -> io::Result<Role> {
        let session = ServerConnection::new(Arc::clone(&self.serving)).map_err(io::Error::other)?;
        shake_hands(session.into(), input, output)
    }
}

/// Performs the TLS handshake, switches `input` and `output` to TLS, and returns the other side's role.
fn shake_hands(mut session: Connection, input: &mut Input, output: &mut Output) -> io::Result<Role> {
    loop {
        send(&mut session, output)?;
        if !session.is_handshaking() {
            break;
        }
        if session.read_tls(&mut input.socket)? == 0 {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        if let Err(error) = process(&mut session) {
            let _ = send(&mut session, output); // Send the TLS alert that explains the failure.
            return Err(error);
        }
    }
    let shown = session.peer_certificates().and_then(|chain| ParsedCertificate::try_from(chain.first()?).ok());
    let is_server = shown.is_some_and(|shown| verify_server_name(&shown, &server_name()).is_ok());
    session.set_buffer_limit(None);
    let session = Arc::new(Mutex::new(session));
    output.tls = Some(Encrypter(Arc::clone(&session)));
    input.tls = Some(Decrypter { session, records: vec![0; 32 << 10], unread: 0..0 });
    Ok(if is_server { Role::Server } else { Role::Client })
}

fn send(session: &mut Connection, output: &Output) -> io::Result<()> {
    (&*output.stream).write_all(&take_records(session)?)
}

fn take_records(session: &mut Connection) -> io::Result<Vec<u8>> {
    let mut records = Vec::new();
    while session.wants_write() {
        session.write_tls(&mut records)?;
    }
    Ok(records)
}

fn process(session: &mut Connection) -> io::Result<()> {
    let (own, other) =
        if matches!(session, Connection::Client(_)) { ("caller", "server") } else { ("server", "caller") };
    session.process_new_packets().map(drop).map_err(|error| explain(&error, own, other))
}

/// Converts a rustls error to a plain message that is the same on both sides of the connection. `own` and `other` name
/// the two sides: "caller" or "server". The text has no timestamp, so repeats are logged only once.
fn explain(error: &Error, own: &str, other: &str) -> io::Error {
    use {AlertDescription as Alert, CertificateError as Fault};
    const OUT_OF_DATE: &str = "has expired or is not yet valid";
    const FOREIGN: &str = "is signed by another authority";
    const MISUSED: &str = "is corrupt or was not issued for this role";
    let (holder, fault) = match error {
        Error::InvalidCertificate(
            Fault::Expired | Fault::ExpiredContext { .. } | Fault::NotValidYet | Fault::NotValidYetContext { .. },
        ) => (other, OUT_OF_DATE),
        Error::AlertReceived(Alert::CertificateExpired) => (own, OUT_OF_DATE),
        Error::InvalidCertificate(Fault::UnknownIssuer | Fault::BadSignature) => (other, FOREIGN),
        Error::AlertReceived(Alert::UnknownCA | Alert::DecryptError) => (own, FOREIGN),
        Error::InvalidCertificate(Fault::NotValidForName | Fault::NotValidForNameContext { .. }) => {
            return refusal(format!("the {other}'s certificate lacks the DNS name {SERVER_NAME}"));
        }
        Error::InvalidCertificate(_) => (other, MISUSED),
        Error::AlertReceived(Alert::BadCertificate | Alert::UnsupportedCertificate | Alert::CertificateUnknown) => {
            (own, MISUSED)
        }
        Error::NoCertificatesPresented => (other, "is missing"),
        Error::AlertReceived(Alert::CertificateRequired) => (own, "is missing"),
        Error::InvalidMessage(rustls::InvalidMessage::InvalidContentType) => {
            return refusal(format!("the {own} uses TLS, but the {other} does not"));
        }
        error => return refusal(format!("TLS error: {error}")),
    };
    refusal(format!("the {holder}'s certificate {fault}"))
}

pub(super) struct Encrypter(Arc<Mutex<Connection>>);

impl Encrypter {
    pub(super) fn encrypt(&self, bytes: &[u8]) -> io::Result<Vec<u8>> {
        let mut session = self.0.lock();
        session.writer().write_all(bytes)?;
        take_records(&mut session)
    }
}

pub(super) struct Decrypter {
    session: Arc<Mutex<Connection>>,
    records: Vec<u8>,
    /// The part of `records` that has been received but not yet passed to rustls.
    unread: Range<usize>,
}

impl Decrypter {
    pub(super) fn read(&mut self, socket: &mut Socket, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let mut session = self.session.lock();
            match session.reader().read(buffer) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                read => return read,
            }
            if !self.unread.is_empty() {
                self.unread.start += session.read_tls(&mut &self.records[self.unread.clone()])?;
                process(&mut session)?;
                continue;
            }
            drop(session); // Let the writer thread use the session while we block on the socket.
            self.unread = 0..socket.read(&mut self.records)?;
            if self.unread.is_empty() {
                // Frames are length-prefixed, so a truncated frame cannot be mistaken for a complete one.
                return Ok(0);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, TcpStream};
    use std::time::{Duration, SystemTime};

    use super::super::{Authority, socket_halves};
    use super::*;

    /// A server rejects a caller that presents no certificate. The public API cannot create such a caller, so the test
    /// builds one directly.
    #[test]
    fn a_caller_without_a_certificate_is_refused_by_tls() {
        let authority = Authority::new().unwrap();
        let own = authority.issue(Role::Server, SystemTime::now() + Duration::from_secs(86_400)).unwrap();
        let server = Tls::new(&authority.certificate().unwrap(), &own.certificate, &own.key).unwrap();
        let builder = ClientConfig::builder_with_provider(provider()).with_safe_default_protocol_versions().unwrap();
        let calling = builder.with_webpki_verifier(Arc::clone(&server.verifier)).with_no_client_auth();
        let caller = Tls { calling: Arc::new(calling), ..server.clone() };

        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let halves = |stream| socket_halves::halves(&Arc::new(stream), Duration::from_secs(600));
        let (mut input, mut output) = halves(TcpStream::connect(listener.local_addr().unwrap()).unwrap());
        let calling =
            std::thread::spawn(move || caller.connect(&mut input, &mut output).and_then(|()| input.read(&mut [0])));
        let (mut input, mut output) = halves(listener.accept().unwrap().0);
        let why = "the caller's certificate is missing";
        assert_eq!(server.accept(&mut input, &mut output).unwrap_err().to_string(), why);
        assert_eq!(calling.join().unwrap().unwrap_err().to_string(), why);
    }
}
