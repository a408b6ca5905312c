//! Gives a token the grants of the cluster that are in effect.
//!
//! They are in the state of group 0, and a node may lag. So it catches up before a write, and before it refuses a
//! request. After a read, [`Credentials::confirm`] compares the grants again.

use std::sync::Arc;

use confman_core::base::RequestId;
use confman_core::base::limits::limits;
use confman_core::config::IssuerConfig;
use confman_core::model::{Findings, Role};
use confman_core::wire::Slug;
use confman_service::features::{Caller, Credentials, Proof};
use confman_service::oidc::{Person, Session};
use confman_service::replica::ReadError;

use super::auth::cannot_ask;
use crate::http::HttpState;
use crate::http::response::problem::{Problem, no_leader};

limits! {
    /// The number of values of claims that a refusal names.
    NAMED_VALUES_MAX: usize = 10;
}

impl HttpState {
    pub(crate) fn caller_of_token(&self, session: Session) -> Arc<Caller> {
        let rights = self.main().rights_of(&session).all;
        Arc::new(Caller::new(&session.principal.clone(), rights, Proof::Token(session)))
    }

    /// Fails unless the caller passes the check, with the newest grants if that is necessary.
    pub(crate) async fn admit(
        &self,
        mut caller: Arc<Caller>,
        is_write: bool,
        check: impl Fn(&Caller) -> Result<(), Problem>,
    ) -> Result<Arc<Caller>, Problem> {
        let Proof::Token(session) = &caller.proof else { return check(&caller).map(|()| caller) };
        let session = session.clone();
        if session.person().follows_cluster() {
            if is_write {
                Box::pin(self.main().catch_up()).await.map_err(|_| no_leader("nothing was written"))?;
                caller = self.caller_of_token(session.clone());
            } else if caller.rights.is_empty() || check(&caller).is_err() {
                self.learn_new_grants().await?;
                caller = self.caller_of_token(session.clone());
            }
        }
        if caller.rights.is_empty() {
            return Err(has_no_grants(&session.principal, session.person()));
        }
        check(&caller).map(|()| caller)
    }

    /// The refusal of a handler, unless a grant that this node has not applied yet may allow the request.
    pub(crate) async fn confirm_refusal(&self, caller: Option<&Caller>, refusal: Problem) -> Problem {
        let Some(caller) = caller.filter(|it| refusal.slug == Slug::Forbidden && it.has_token_that_follows_cluster())
        else {
            return refusal;
        };
        let confirmed = self.learn_new_grants().await.and_then(|()| Ok(self.confirm(caller)?));
        confirmed.err().unwrap_or(refusal)
    }

    async fn learn_new_grants(&self) -> Result<(), Problem> {
        self.learn_new_access().await.map_err(|error| match error {
            ReadError::NoLeader => no_leader("this node knows no grant that allows the request"),
            _ => cannot_ask("a grant that allows the request"),
        })
    }

    /// Tells apply who has set the grants of a token.
    pub(super) async fn origins_of_token(&self, caller: &Caller) -> Result<Findings, Problem> {
        let Proof::Token(session) = &caller.proof else { return Ok(Findings::default()) };
        let origins = self.main().origins_of_token(session).await.map_err(|_| no_leader("nothing was written"))?;
        let is_person = self.sign_in().is_some() && session.person().issuer == IssuerConfig::MAIN;
        Ok(Findings { origins, is_person, ..Findings::default() })
    }

    /// Stores the name in the token of a write, so that its author is readable later.
    pub(super) async fn note_name(&self, caller: &Caller, request_id: &RequestId) {
        if let Proof::Token(session) = &caller.proof
            && let Some(name) = &session.person().name
            && caller.grants.allow_somewhere(Role::Writer)
        {
            Box::pin(self.main().note_name(&caller.principal, name, request_id)).await;
        }
    }
}

fn has_no_grants(principal: &str, person: &Person) -> Problem {
    let values = person.values.iter().take(NAMED_VALUES_MAX.get()).map(|it| format!("{}={:?}", it.claim, it.value));
    let advice = match Vec::from_iter(values).join(", ") {
        values if values.is_empty() => format!(
            "It has none of the claims that the setting grantClaims lists ({}): let the identity provider add one",
            person.grant_claims.join(", ")
        ),
        values => format!("It has {values}: ask an admin for a grant to one of these (confman grant set)"),
    };
    Problem::new(Slug::Forbidden, format!("the token is valid, but {principal} has no grants. {advice}"))
}
