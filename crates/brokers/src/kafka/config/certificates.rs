//! Converts certificates and keys from PEM, JKS and PKCS#12 into plain PEM.

use std::sync::LazyLock;

use base64::prelude::{BASE64_STANDARD, Engine};
use p12_keystore::{KeyStore, KeyStoreEntry};
use pkcs5::der::asn1::OctetStringRef;
use pkcs5::der::{Decode, Reader, SliceReader};
use regex::Regex;
use x509_parser::parse_x509_certificate;
use x509_parser::x509::{X509Name, X509Version};

use super::error::ConfigError;
use super::jks::{self, JksEntry};
use super::settings::SettingsOrigin;
use crate::text_file;

const CERTIFICATE: &str = "CERTIFICATE";
const PRIVATE_KEY: &str = "PRIVATE KEY";

/// Java's properties have PEM without line breaks, which stricter parsers refuse.
static PEM_BLOCK: LazyLock<Regex> =
    LazyLock::new(|| Regex::new("-----BEGIN ([A-Z0-9 ]+)-----([^-]*)-----END").expect("a valid pattern"));

struct PemBlock {
    label: String,
    der: Vec<u8>,
}

/// How a file of certificates and keys is opened.
#[derive(Clone, Copy)]
pub(super) struct StoreAccess<'a> {
    pub(super) origin: SettingsOrigin,
    pub(super) password: &'a str,
    pub(super) key_password: Option<&'a str>,
}

/// The certificates and keys of one setting.
pub(super) struct CertificateStore {
    setting: String,
    blocks: Vec<PemBlock>,
    /// The entries of a key store that are no part of its key's chain.
    authorities: Vec<Vec<u8>>,
}

impl CertificateStore {
    pub(super) fn from_pem(setting: &str, text: &str) -> Result<Self, ConfigError> {
        let mut blocks = Vec::new();
        for block in PEM_BLOCK.captures_iter(text) {
            let der = BASE64_STANDARD
                .decode(block[2].split_whitespace().collect::<String>())
                .map_err(|_| ConfigError::invalid(setting, "has a damaged PEM block", "copy it again"))?;
            blocks.push(PemBlock { label: block[1].to_owned(), der });
        }
        Ok(Self { setting: setting.to_owned(), blocks, authorities: Vec::new() })
    }

    /// The content decides the format: Java also reads PKCS#12 under the type JKS.
    pub(super) fn from_file(
        setting: &str,
        content: &[u8],
        access: StoreAccess<'_>,
    ) -> Result<Self, ConfigError> {
        if content.starts_with(&jks::PREFIX) {
            return Self::from_jks(setting, content, access)
                .ok_or_else(|| ConfigError::invalid(setting, "can't be opened", "check its password"));
        }
        if let Ok(text) = text_file::decode(content)
            && text.contains("-----BEGIN ")
        {
            return Self::from_pem(setting, &text);
        }
        if access.origin == SettingsOrigin::Secret {
            let advice = "add its content in PEM as the key ca.crt, or as tls.crt and tls.key";
            return Err(ConfigError::invalid(
                setting,
                "is neither PEM in UTF-8 nor JKS, as a Secret requires",
                advice,
            ));
        }
        Self::from_pkcs12(setting, content, access.password)
    }

    /// Leaves out the keys that have another password.
    fn from_jks(setting: &str, content: &[u8], access: StoreAccess<'_>) -> Option<Self> {
        let mut store = Self { setting: setting.to_owned(), blocks: Vec::new(), authorities: Vec::new() };
        for entry in jks::read_entries(content, access.password)? {
            match entry {
                JksEntry::Certificate(der) => store.authorities.push(der.to_vec()),
                JksEntry::Key { encrypted, chain } => {
                    let key = jks::decrypt_key(encrypted, access.key_password.unwrap_or(access.password));
                    store.blocks.extend(key.map(|der| PemBlock { label: PRIVATE_KEY.to_owned(), der }));
                    store.blocks.extend(
                        chain.iter().map(|der| PemBlock { label: CERTIFICATE.to_owned(), der: der.to_vec() }),
                    );
                }
            }
        }
        Some(store)
    }

    fn from_pkcs12(setting: &str, content: &[u8], password: &str) -> Result<Self, ConfigError> {
        let key_store = KeyStore::from_pkcs12(content, password).map_err(|_| {
            ConfigError::invalid(
                setting,
                "can't be opened",
                "check its password, and that it is PEM in UTF-8, JKS or PKCS#12",
            )
        })?;
        let mut store = Self { setting: setting.to_owned(), blocks: Vec::new(), authorities: Vec::new() };
        for (_, entry) in key_store.entries() {
            match entry {
                KeyStoreEntry::Certificate(certificate) => {
                    store.authorities.push(certificate.as_der().to_vec())
                }
                KeyStoreEntry::PrivateKeyChain(entry) => {
                    store.blocks.push(PemBlock { label: PRIVATE_KEY.to_owned(), der: entry.key().to_vec() });
                    for certificate in entry.chain() {
                        store.blocks.push(PemBlock {
                            label: CERTIFICATE.to_owned(),
                            der: certificate.as_der().to_vec(),
                        });
                    }
                }
                KeyStoreEntry::Secret(_) => {}
            }
        }
        Ok(store)
    }

    pub(super) fn trusted_certificates(&self) -> Result<Vec<u8>, ConfigError> {
        if self.authorities.is_empty() {
            return self.certificates();
        }
        Ok(self.authorities.iter().flat_map(|der| to_pem(CERTIFICATE, der)).collect())
    }

    pub(super) fn client_chain(&self) -> Result<Vec<u8>, ConfigError> {
        let first = self.certificate_blocks().next().and_then(|der| parse_x509_certificate(der).ok());
        if first.is_some_and(|(_, certificate)| certificate.version() != X509Version::V3) {
            return Err(self.invalid(
                "has a certificate older than X.509 version 3",
                "issue it again with an extension, such as extendedKeyUsage=clientAuth",
            ));
        }
        self.certificates()
    }

    pub(super) fn private_key(&self, password: Option<&str>) -> Result<Vec<u8>, ConfigError> {
        let keys: Vec<_> = self.blocks.iter().filter(|block| block.label.ends_with(PRIVATE_KEY)).collect();
        let key = match keys[..] {
            [key] => key,
            [] => {
                return Err(self.invalid(
                    "has no readable private key",
                    "check ssl.key.password, or convert it with `openssl pkey`",
                ));
            }
            _ => return Err(self.invalid("has several private keys", "keep only the client's")),
        };
        if key.label != "ENCRYPTED PRIVATE KEY" {
            return Ok(to_pem(&key.label, &key.der));
        }
        let decrypted = password.and_then(|password| decrypt(&key.der, password)).ok_or_else(|| {
            self.invalid(
                "has a key that can't be decrypted",
                "check ssl.key.password, or decrypt it with `openssl pkey`, as a Secret requires",
            )
        })?;
        Ok(to_pem(PRIVATE_KEY, &decrypted))
    }

    /// The subject of the first certificate as in RFC 2253, which is Kafka's default name for the user.
    pub(super) fn subject(&self) -> Option<String> {
        let certificate = parse_x509_certificate(self.certificate_blocks().next()?).ok()?.1;
        let parts =
            certificate.subject().iter().map(|part| X509Name::new(vec![part.clone()], &[]).to_string());
        let mut parts: Vec<_> = parts.collect();
        parts.reverse();
        Some(parts.join(","))
    }

    fn certificate_blocks(&self) -> impl Iterator<Item = &[u8]> {
        self.blocks.iter().filter(|block| block.label == CERTIFICATE).map(|block| block.der.as_slice())
    }

    fn certificates(&self) -> Result<Vec<u8>, ConfigError> {
        let pem: Vec<u8> = self.certificate_blocks().flat_map(|der| to_pem(CERTIFICATE, der)).collect();
        if pem.is_empty() {
            return Err(
                self.invalid("has no certificate", "use PEM with one or more BEGIN CERTIFICATE blocks")
            );
        }
        Ok(pem)
    }

    fn invalid(&self, problem: &'static str, advice: &'static str) -> ConfigError {
        ConfigError::invalid(&self.setting, problem, advice)
    }
}

fn to_pem(label: &str, der: &[u8]) -> Vec<u8> {
    let lines: Vec<_> = der.chunks(48).map(|line| BASE64_STANDARD.encode(line)).collect();
    format!("-----BEGIN {label}-----\n{}\n-----END {label}-----\n", lines.join("\n")).into_bytes()
}

/// Decrypts the `EncryptedPrivateKeyInfo` of PKCS#8.
fn decrypt(der: &[u8], password: &str) -> Option<Vec<u8>> {
    let decrypted = SliceReader::new(der).ok()?.sequence(|fields| {
        let scheme = pkcs5::EncryptionScheme::decode(fields)?;
        Ok(scheme.decrypt(password, OctetStringRef::decode(fields)?.as_bytes()).ok())
    });
    decrypted.ok().flatten()
}
