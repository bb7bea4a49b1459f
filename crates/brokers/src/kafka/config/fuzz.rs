//! The fuzz targets for the files that a tenant's Secret can contain.

use super::certificates::{CertificateStore, StoreAccess};
use super::settings::SettingsOrigin;
use super::{KafkaEndpoint, SecretSource};

/// A replay worker reads from its Secret what the operator has read from Kafka's client configuration.
pub fn client_config(input: &[u8]) {
    // In a Secret, no setting can make the parser open a file.
    let data = [("client.properties".to_owned(), input.to_vec())].into();
    if let Ok(endpoint) = KafkaEndpoint::from_secret(SecretSource::new(&data)) {
        let again = KafkaEndpoint::from_secret(SecretSource::new(&endpoint.to_secret())).expect("a Secret");
        assert_eq!(again.user(), endpoint.user());
        assert_eq!(again, endpoint);
    }
}

/// The PEM that a replay worker gets has the certificates and the key of the tenant's file.
pub fn key_stores(input: &[u8]) {
    // With a password for the whole store, its checksum would refuse every mutation.
    let access = StoreAccess { origin: SettingsOrigin::Secret, password: "", key_password: Some("redrive") };
    let open = |content: &[u8]| CertificateStore::from_file("ssl.keystore.location", content, access);
    let Ok(store) = open(input) else { return };
    if let Ok(trusted) = store.trusted_certificates() {
        assert_eq!(open(&trusted).expect("PEM").trusted_certificates().ok(), Some(trusted));
    }
    if let Ok(chain) = store.client_chain() {
        assert_eq!(open(&chain).expect("PEM").subject(), store.subject());
    }
    if let Ok(key) = store.private_key(None) {
        assert_eq!(open(&key).expect("PEM").private_key(None).ok(), Some(key));
    }
}
