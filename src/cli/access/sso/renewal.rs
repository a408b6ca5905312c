//! Gives each request a valid token.
//!
//! A provider may accept a refresh token only once, and end the sign-in if it sees one again. So a command takes the lock
//! of the file, reads the file again, and saves the new refresh token before it releases the lock.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use confman_client::{ClientConfig, Error, Refusal};
use confman_core::wire::{Problem, Slug};

use super::block_on;
use super::provider::{Provider, ProviderError};
use super::store::{Locked, SignIn, Store};
use super::tokens::{Issued, Token, now_s};
use crate::access::profile::Profile;
use crate::connection::TlsFiles;
use crate::{Failure, UNAVAILABLE};

/// The pause after a failed renewal, while the old token is valid.
const PAUSE_WITH_TOKEN: Duration = Duration::from_secs(10);
/// The pause after a failed renewal, while requests wait for a token.
const PAUSE_WITHOUT_TOKEN: Duration = Duration::from_secs(1);
/// After this time, a request uses the old token if that is valid. The renewal continues.
const RENEWAL_WAIT_MAX: Duration = Duration::from_millis(500);

/// The source of tokens for one profile.
pub(crate) struct Renewer {
    name: String,
    addresses: Vec<String>,
    authority: Option<PathBuf>,
    timeout: Duration,
    store: Store,
    state: Mutex<State>,
}

struct State {
    token: Option<Token>,
    /// When the last renewal has failed, and why.
    failed: Option<(Instant, Failure)>,
}

impl Renewer {
    /// `None` if the profile has an API key, or only a client certificate. `tls` has the files of the command.
    pub fn of(
        name: &str,
        profile: &Profile,
        tls: &TlsFiles,
        timeout: Duration,
    ) -> Result<Option<Arc<Renewer>>, Failure> {
        if profile.key.is_some() {
            return Ok(None);
        }
        let store = Store::beside_profiles()?;
        let token = match store.get(name, &profile.addresses)? {
            None if tls.has_certificate() => return Ok(None),
            sign_in => sign_in.and_then(|sign_in| sign_in.token),
        };
        Ok(Some(Arc::new(Renewer {
            name: name.to_owned(),
            addresses: profile.addresses.clone(),
            authority: tls.authority().map(Into::into),
            timeout,
            store,
            state: Mutex::new(State { token, failed: None }),
        })))
    }

    /// Lets a client use these tokens. Fails if the sign-in has ended. The client treats a provider that is down like a
    /// cluster that is down: it retries, waits in a watch, or starts from a cache.
    pub fn attach(self: Arc<Self>, config: ClientConfig) -> Result<ClientConfig, Failure> {
        // The first renewal does not count against the timeout of a request.
        if let Err(failure) = self.token(None)
            && failure.exit_code != UNAVAILABLE
        {
            return Err(failure);
        }
        Ok(config.with_token_source(Arc::new(move |refused| {
            let renewer = self.clone();
            Box::pin(async move { renewer.token_for_request(refused).await.map(|it| it.jwt).map_err(client_error) })
        })))
    }

    /// A valid token, renewed if that is due, or if the cluster has `refused` it. It blocks the thread.
    pub fn token(&self, refused: Option<&str>) -> Result<Token, Failure> {
        if let Some(known) = self.known(refused) {
            return known;
        }
        // A command that waits for a hung provider must not hold up those whose token is still good.
        let locked = match self.valid(refused) {
            Some(old) if old.remaining_s() > RENEWAL_WAIT_MAX.as_secs() + 1 => self.store.lock_within(RENEWAL_WAIT_MAX),
            _ => self.store.lock(self.timeout),
        };
        // Another thread may have tried in the meantime.
        if let Some(known) = self.known(refused) {
            return known;
        }
        let renewed = locked.as_ref().map_err(Failure::clone).and_then(|locked| self.renew(locked, refused));
        match renewed {
            Ok(token) => {
                *self.state() = State { token: Some(token.clone()), failed: None };
                Ok(token)
            }
            Err(failure) => {
                self.state().failed = Some((Instant::now(), failure.clone()));
                self.valid(refused).ok_or(failure)
            }
        }
    }

    /// The renewal has a thread of its own, so it is saved even if the request is cancelled.
    async fn token_for_request(self: Arc<Self>, refused: Option<String>) -> Result<Token, Failure> {
        if let Some(known) = self.known(refused.as_deref()) {
            return known;
        }
        let (renewer, to_replace) = (self.clone(), refused.clone());
        let mut renewal = tokio::task::spawn_blocking(move || renewer.token(to_replace.as_deref()));
        let renewed = match tokio::time::timeout(RENEWAL_WAIT_MAX, &mut renewal).await {
            Ok(renewed) => renewed,
            Err(_) => match self.valid(refused.as_deref()) {
                Some(old) => return Ok(old),
                None => renewal.await,
            },
        };
        renewed.expect("a renewal does not panic")
    }

    /// The result, if no renewal is due.
    fn known(&self, refused: Option<&str>) -> Option<Result<Token, Failure>> {
        let failed = self.state().failed.clone();
        let failed_within = |pause| failed.filter(|(at, _)| at.elapsed() < pause).map(|(_, failure)| failure);
        match self.valid(refused) {
            Some(token) if now_s() < token.renew_at_s => Some(Ok(token)),
            Some(token) => failed_within(PAUSE_WITH_TOKEN).map(|_| Ok(token)),
            None => failed_within(PAUSE_WITHOUT_TOKEN).map(Err),
        }
    }

    fn valid(&self, refused: Option<&str>) -> Option<Token> {
        self.state().token.clone().filter(|token| token.remaining_s() > 0 && Some(&*token.jwt) != refused)
    }

    fn renew(&self, locked: &Locked<'_>, refused: Option<&str>) -> Result<Token, Failure> {
        let saved = self.store.get(&self.name, &self.addresses)?;
        self.state().token = saved.as_ref().and_then(|saved| saved.token.clone());
        let mut sign_in = saved.ok_or_else(|| self.ended(None))?;
        // Another command may have renewed it.
        if let Some(token) = self.valid(refused).filter(|token| now_s() < token.renew_at_s) {
            return Ok(token);
        }
        let Some(refresh_token) = &sign_in.refresh_token else {
            // If the cluster has refused it, its response says why.
            return self.valid(None).ok_or_else(|| self.ended(None));
        };
        let provider = Provider::new(&sign_in.client_id, self.authority.as_deref(), self.timeout)?;
        let form = [("grant_type", "refresh_token"), ("refresh_token", refresh_token)];
        match block_on(async { Ok(provider.post::<Issued>(&sign_in.token_endpoint, &form).await) })? {
            Ok(issued) => {
                let token = issued.token_for(&sign_in.audience, now_s());
                // The old refresh token is spent, even if no new token suits the cluster.
                sign_in.refresh_token = issued.refresh_token.or(sign_in.refresh_token);
                sign_in.token = token.clone().ok().or(sign_in.token);
                locked.set(&self.name, Some(sign_in))?;
                token
            }
            Err(ProviderError::Refused(refusal)) => {
                // Any other refusal is about the client, which an administrator can repair.
                if refusal.error == "invalid_grant" {
                    self.state().token = None;
                    locked.set(&self.name, Some(SignIn { refresh_token: None, token: None, ..sign_in }))?;
                }
                Err(self.ended(Some(refusal.text())))
            }
            Err(unavailable) => {
                // The next commands would wait as long as this one has.
                if let Some(token) = &mut sign_in.token {
                    token.renew_at_s = now_s() + token.remaining_s() / 2;
                    locked.set(&self.name, Some(sign_in))?;
                }
                Err(unavailable.into())
            }
        }
    }

    fn ended(&self, why: Option<String>) -> Failure {
        let (name, why) = (&self.name, why.map_or(String::new(), |why| format!(" ({why})")));
        Failure::refused(format!("the sign-in of the profile {name} has ended{why}: run `confman login {name} --sso`"))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no holder of this lock can panic")
    }
}

/// The member `signIn` says that this command has made the problem, and that its text has the advice.
fn client_error(failure: Failure) -> Error {
    if failure.exit_code == UNAVAILABLE {
        return Error::Unavailable { why: failure.what };
    }
    let members = serde_json::Map::from_iter([("signIn".to_owned(), true.into())]);
    let problem = Problem::new(Slug::Unauthorized, failure.what, String::new(), String::new(), members);
    Error::Refused(Refusal { status: Slug::Unauthorized.status(), problem: Some(Box::new(problem)) })
}
