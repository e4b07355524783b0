//! A certificate authority, built on `rcgen`, that issues TLS certificates for one group of servers and their clients.

use std::io;
use std::time::{Duration, SystemTime};

use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose,
};

use super::admission_policy::Role;
use super::tls::SERVER_NAME;

/// How far a certificate's start of validity is backdated, to allow for clock skew between machines.
const CLOCKS_APART: Duration = Duration::from_secs(24 * 60 * 60);

/// A certificate authority. It stores only its signing key, from which everything else is derived.
#[derive(Debug)]
pub struct Authority(KeyPair);

/// A certificate and its private key, in PEM format.
#[non_exhaustive]
pub struct Credentials {
    /// The certificate, which is presented during the TLS handshake.
    pub certificate: String,
    /// The private key, which must be kept secret.
    pub key: String,
}

fn named(name: String) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    params
}

impl Authority {
    /// Creates a certificate authority with a newly generated signing key.
    ///
    /// # Errors
    ///
    /// Fails if the system's random number generator is unavailable.
    pub fn new() -> io::Result<Self> {
        KeyPair::generate().map(Self).map_err(io::Error::other)
    }

    /// Restores an authority from its [`key`](Self::key).
    ///
    /// # Errors
    ///
    /// Fails if `key` is not a PEM-encoded private key.
    pub fn from_key(key: &str) -> io::Result<Self> {
        KeyPair::from_pem(key).map(Self).map_err(io::Error::other)
    }

    /// Returns the authority's private key in PEM format. Keep it secret, since it can sign any certificate.
    pub fn key(&self) -> String {
        self.0.serialize_pem()
    }

    /// Returns the authority's own certificate in PEM format. Every server and client needs it. It does not expire.
    ///
    /// # Errors
    ///
    /// Returns an error if signing fails.
    pub fn certificate(&self) -> io::Result<String> {
        Ok(self.params().self_signed(&self.0).map_err(io::Error::other)?.pem())
    }

    /// Generates a key and issues a certificate for it with the given `role`. The certificate expires at `until`.
    ///
    /// # Errors
    ///
    /// Returns an error if signing fails or if `until` is not between the years 1970 and 9999.
    pub fn issue(&self, role: Role, until: SystemTime) -> io::Result<Credentials> {
        let date = |time: SystemTime| {
            let epoch = rcgen::date_time_ymd(1970, 1, 1);
            let since = time.duration_since(SystemTime::UNIX_EPOCH).ok();
            let date = since.and_then(|since| epoch.checked_add(since.try_into().ok()?));
            date.ok_or_else(|| io::Error::other("the date is out of range for a certificate"))
        };
        let mut params = named(format!("labrpc {role:?}").to_lowercase());
        (params.not_before, params.not_after) = (date(SystemTime::now() - CLOCKS_APART)?, date(until)?);
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        params.use_authority_key_identifier_extension = true;
        if role == Role::Server {
            params.extended_key_usages.push(ExtendedKeyUsagePurpose::ServerAuth);
            params.subject_alt_names.push(rcgen::SanType::DnsName(SERVER_NAME.try_into().expect("it is ASCII")));
        }
        let key = KeyPair::generate().map_err(io::Error::other)?;
        let certificate = params.signed_by(&key, &Issuer::new(self.params(), &self.0)).map_err(io::Error::other)?;
        Ok(Credentials { certificate: certificate.pem(), key: key.serialize_pem() })
    }

    fn params(&self) -> CertificateParams {
        let mark: String = self.0.public_key_raw().iter().rev().take(8).map(|byte| format!("{byte:02x}")).collect();
        let mut params = named(format!("labrpc authority {mark}"));
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        params
    }
}

impl std::fmt::Debug for Credentials {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Credentials").field("certificate", &self.certificate).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tcp::Tls;

    #[test]
    fn the_tls_check_of_a_server_names_what_its_certificate_lacks() {
        use ExtendedKeyUsagePurpose::{ClientAuth, ServerAuth};
        let authority = Authority::new().unwrap();
        let check = |name: &str, purposes: &[ExtendedKeyUsagePurpose]| {
            let (mut params, key) = (CertificateParams::new([name.to_owned()]).unwrap(), KeyPair::generate().unwrap());
            params.extended_key_usages = purposes.to_vec();
            let certificate = params.signed_by(&key, &Issuer::new(authority.params(), &authority.0)).unwrap();
            let tls = Tls::new(&authority.certificate().unwrap(), &certificate.pem(), &key.serialize_pem()).unwrap();
            tls.check_for_server().map_err(|error| error.to_string())
        };
        assert_eq!(check(SERVER_NAME, &[ServerAuth, ClientAuth]), Ok(()));
        assert!(check(SERVER_NAME, &[ServerAuth]).unwrap_err().contains("client authentication"));
        assert!(check("example.invalid", &[ServerAuth, ClientAuth]).unwrap_err().contains(SERVER_NAME));
    }
}
