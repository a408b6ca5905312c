//! Operations that manage the API keys of the cluster.

use bytes::Bytes;
use confman_core::wire::{
    ApiKey, ApiKeyList, ApiKeySecret, CreateApiKeyRequest, KeyLeftovers, Me, NewBackupKey, RotateApiKeyRequest, SignIn,
};
use http::Method;

use super::call::Call;
use super::{Client, Deleted, Error, path};

const KEYS: &str = "/api/v1/keys";

impl Client {
    /// The API keys that this client may manage, in the order of their names.
    pub async fn api_keys(&self) -> Result<Vec<ApiKey>, Error> {
        Ok(self.must_read_state::<ApiKeyList>(KEYS).await?.items)
    }

    /// Creates an API key. The result is the only one that contains its secret.
    pub async fn create_api_key(&self, new: &CreateApiKeyRequest) -> Result<ApiKeySecret, Error> {
        self.change(Method::POST, KEYS.to_owned(), false, new).await
    }

    /// Creates an API key that can only download backups.
    pub async fn create_backup_key(&self, new: &NewBackupKey) -> Result<ApiKeySecret, Error> {
        self.change(Method::POST, "/api/v1/backup-keys".to_owned(), false, new).await
    }

    /// Gives an API key a new secret. The old one stays valid for `keep_old`, like `24h`. Without it, it becomes
    /// invalid at once.
    pub async fn rotate_api_key(&self, name: &str, keep_old: Option<&str>) -> Result<ApiKeySecret, Error> {
        let request = RotateApiKeyRequest { keep_old: keep_old.map(str::to_owned) };
        self.change(Method::POST, format!("{}/rotate", path::api_key(name)?), false, &request).await
    }

    /// The principal and the grants of this client.
    pub async fn me(&self) -> Result<Me, Error> {
        self.must_read("/api/v1/me").await
    }

    /// How people sign in.
    pub async fn sign_in_settings(&self) -> Result<SignIn, Error> {
        self.must_read("/api/v1/sign-in").await
    }

    /// The addresses of the configuration.
    #[cfg(feature = "program")]
    #[doc(hidden)]
    pub fn given_addresses(&self) -> Vec<String> {
        self.inner.config.addresses.clone()
    }

    /// What would stay in effect if this API key were revoked.
    pub async fn key_leftovers(&self, name: &str) -> Result<KeyLeftovers, Error> {
        self.must_read_state(&format!("{}/leftovers", path::api_key(name)?)).await
    }

    /// Revokes an API key. `None` if this client may manage no API key of this name.
    pub async fn revoke_api_key(&self, name: &str) -> Result<Option<Deleted>, Error> {
        self.remove(Call::cluster_change(Method::DELETE, path::api_key(name)?, Bytes::new())).await
    }
}
