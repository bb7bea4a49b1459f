//! The TLS settings of the brokers, the schema registry or the token endpoint. They differ only in their prefix.

use std::collections::BTreeMap;
use std::path::Path;

use super::certificates::{CertificateStore, StoreAccess};
use super::error::ConfigError;
use super::settings::{ClientSettings, SettingsOrigin};
use crate::rabbitmq::connection::ClientCertificate;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TlsSettings {
    /// The only CAs to trust, PEM; `None` uses the system's.
    pub ca: Option<Vec<u8>>,
    pub identity: Option<ClientCertificate>,
}

impl TlsSettings {
    pub(super) fn take(settings: &mut ClientSettings, prefix: &str) -> Result<Self, ConfigError> {
        take_fixed_settings(settings, prefix)?;
        let trusted = match take_store(settings, prefix, "ca", None)? {
            Some(store) => Some(store),
            None => take_store(settings, prefix, "truststore", None)?,
        };
        let ca = trusted.map(|store| store.trusted_certificates()).transpose()?;
        Ok(Self { ca, identity: take_identity(settings, prefix)? })
    }

    pub(super) fn write(&self, data: &mut BTreeMap<String, Vec<u8>>, prefix: &str) {
        if let Some(ca) = &self.ca {
            data.insert(format!("{prefix}.ca.pem"), ca.clone());
        }
        if let Some(identity) = &self.identity {
            data.insert(format!("{prefix}.certificate.pem"), identity.chain.clone());
            data.insert(format!("{prefix}.key.pem"), identity.key.clone());
        }
    }

    pub(super) fn subject(&self) -> Option<String> {
        let chain = str::from_utf8(&self.identity.as_ref()?.chain).ok()?;
        CertificateStore::from_pem("", chain).ok()?.subject()
    }
}

fn take_fixed_settings(settings: &mut ClientSettings, prefix: &str) -> Result<(), ConfigError> {
    let verifies = "Redrive always verifies the certificate and its host name, so remove the setting";
    // Some providers' files turn this check off, although their certificates pass it.
    let host_check = format!("{prefix}.endpoint.identification.algorithm");
    if settings.allow_only(&host_check, &["https"], verifies).is_err() {
        settings.report_unapplied(host_check);
    }
    settings.allow_only(&format!("enable.{prefix}.certificate.verification"), &["true"], verifies)?;
    for store in ["truststore", "keystore"] {
        settings.allow_only(
            &format!("{prefix}.{store}.type"),
            &["PEM", "PKCS12", "JKS"],
            "use PEM, JKS or PKCS12",
        )?;
    }
    let versions = "Redrive offers TLS 1.2 and 1.3, so remove the setting";
    settings.allow_only(&format!("{prefix}.protocol"), &["TLS", "TLSv1.2", "TLSv1.3"], versions)?;
    match settings.take(&format!("{prefix}.enabled.protocols")) {
        Some(setting) if !setting.value.contains("TLSv1.2") => {
            Err(setting.invalid("excludes TLSv1.2", versions))
        }
        _ => Ok(()),
    }
}

fn take_identity(
    settings: &mut ClientSettings,
    prefix: &str,
) -> Result<Option<ClientCertificate>, ConfigError> {
    let key_password = settings.take(&format!("{prefix}.key.password")).map(|setting| setting.value);
    let pem_password = key_password.as_deref().filter(|_| settings.origin == SettingsOrigin::LocalFile);
    let identity = |chain: &CertificateStore, key: &CertificateStore| -> Result<_, ConfigError> {
        Ok(ClientCertificate { chain: chain.client_chain()?, key: key.private_key(pem_password)? })
    };
    let both = "a client certificate needs both the certificate and its key, in a Secret tls.crt and tls.key";
    match (take_store(settings, prefix, "certificate", None)?, take_store(settings, prefix, "key", None)?) {
        (Some(chain), Some(key)) => identity(&chain, &key).map(Some),
        (Some(_), None) => Err(ConfigError::missing(format!("{prefix}.key.location"), both)),
        (None, Some(_)) => Err(ConfigError::missing(format!("{prefix}.certificate.location"), both)),
        (None, None) => take_store(settings, prefix, "keystore", key_password.as_deref())?
            .map(|store| identity(&store, &store))
            .transpose(),
    }
}

fn take_store(
    settings: &mut ClientSettings,
    prefix: &str,
    kind: &str,
    key_password: Option<&str>,
) -> Result<Option<CertificateStore>, ConfigError> {
    if let Some(pem) = settings.take(&format!("{prefix}.{kind}.pem")) {
        return CertificateStore::from_pem(&pem.name, &pem.value).map(Some);
    }
    // kcat's word for the system's certificates is `probe`.
    let location =
        settings.take(&format!("{prefix}.{kind}.location")).filter(|location| location.value != "probe");
    let Some(location) = location else { return Ok(None) };
    let content = settings.read_file(&location, Path::new(&location.value))?;
    let password = settings.take(&format!("{prefix}.{kind}.password")).map(|setting| setting.value);
    let access =
        StoreAccess { origin: settings.origin, password: &password.unwrap_or_default(), key_password };
    CertificateStore::from_file(&location.name, &content, access).map(Some)
}
