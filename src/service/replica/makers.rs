//! Reads who has made an API key or the grants of a token. Call these on the replica of group 0.

use confman_core::base::Level;
use confman_core::model::{Origin, SecretHash};
use confman_storage::apply::model_view;

use super::actor::ApiHandle;
use super::read::ReadError;
use crate::oidc::Session;

impl ApiHandle {
    /// Whether this node has applied the level. Unlike [`ApiHandle::has_level`], it asks no leader.
    pub fn has_applied_level(&self, level: Level) -> bool {
        self.shared.backend.state.view().level() >= level
    }

    /// `None` if no key accepts this secret.
    pub(crate) async fn origin_of_key(&self, secret: &SecretHash) -> Result<Option<Origin>, ReadError> {
        let view = self.view()?;
        let Some(key) = view.api_keys().authenticate(secret, view.log_time()).cloned() else { return Ok(None) };
        self.look(&view, move |view| Ok(Some(Origin::of_key(&model_view(view), &key)?))).await
    }

    /// The origins of the roles of a token. Empty if it has no grant of the cluster.
    pub async fn origins_of_token(&self, session: &Session) -> Result<Vec<Origin>, ReadError> {
        let names: Vec<String> = self.rights_of(session).of_cluster.iter().map(|named| named.name.clone()).collect();
        if names.is_empty() {
            return Ok(Vec::new());
        }
        let of_files = Origin { grants: session.grants.roles(), makers: Vec::new() };
        self.look(&self.view()?, move |view| {
            let mut origins = vec![of_files.clone()];
            for name in &names {
                origins.extend(Origin::of_grant(&model_view(view), name)?);
            }
            Ok(origins)
        })
        .await
    }
}
