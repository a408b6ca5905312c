//! Signing in at the identity provider of a cluster: `confman login --sso`, and `confman token`.
//!
//! | file | contents |
//! |---|---|
//! | here | a sign-in from its start to its revocation |
//! | `provider.rs` | requests to the provider |
//! | `browser.rs`, `device.rs` | the two flows |
//! | `pkce.rs` | the proof that one command has begun and finished a flow |
//! | `tokens.rs` | which token the cluster gets, and how long it lasts |
//! | `store.rs` | the file `tokens.toml`, and its lock |
//! | `renewal.rs` | a valid token for each request |
//!
//! No type that holds a token implements `Debug`.
//!
//! The crate `oauth2` is not used. Even without its HTTP client it would add 34 packages, and it has neither discovery
//! nor a receiver for the redirect.

mod browser;
mod device;
mod pkce;
mod provider;
mod renewal;
mod store;
mod tokens;

use std::time::Duration;

use confman_client::{Client, Error};
use confman_core::config::format_duration;
use confman_core::wire::{self, Slug};

use self::provider::Provider;
pub(crate) use self::renewal::Renewer;
use self::store::{SignIn, Store};
use self::tokens::Token;
use super::profile::{self, Profile};
use crate::connection::choice::{self, Source};
use crate::connection::{ConnectionOptions, Endpoints};
use crate::{Failure, output};

/// The start of the text about a provider that cannot be reached.
pub(crate) const PROVIDER_IS_DOWN: &str = "the identity provider is unavailable";
/// What to do then.
pub(crate) const PROVIDER_ADVICE: &str = "Nothing was changed. Check that this machine can reach the provider, \
    directly or through HTTPS_PROXY. If a private authority has signed its certificate, add that to the file of --ca";

/// How a person signs in.
#[derive(Clone, Copy)]
pub(super) enum Flow {
    Browser,
    Device,
}

/// Signs in, and saves the tokens unless the cluster refuses them. Returns the name of the cluster.
pub(super) fn sign_in(name: &str, profile: &Profile, flow: Flow) -> Result<String, Failure> {
    let wire::SignIn { identity_provider, send_audience } = offer(profile)?;
    let settings = identity_provider.ok_or_else(no_sign_in)?;
    let mut parameters = vec![("scope", settings.scope.as_str())];
    if send_audience == Some(true) {
        parameters.push(("audience", &settings.audience));
    }
    let provider = Provider::new(&settings.client_id, profile.tls.authority(), ConnectionOptions::default_timeout()?)?;
    let (metadata, issued) = block_on(async {
        let metadata = provider.discover(&settings.issuer).await?;
        let issued = match flow {
            Flow::Browser => browser::sign_in(&provider, &metadata, &parameters).await?,
            Flow::Device => device::sign_in(&provider, &metadata, &parameters).await?,
        };
        Ok((metadata, issued))
    })?;
    let now_s = tokens::now_s();
    let token = issued.token_for(&settings.audience, now_s)?;
    let cluster = check(Endpoints::of(profile)?.with_token(&token.jwt))?;
    if issued.refresh_token.is_none() {
        output::note(&format!(
            "warning: the provider has issued no refresh token, so this sign-in ends in {}. Some providers need \
             offline_access in the setting auth.oidc.scope",
            format_duration(Duration::from_secs(token.expires_at_s.saturating_sub(now_s)))
        ));
    }
    let sign_in = SignIn {
        addresses: profile.addresses.clone(),
        client_id: settings.client_id,
        audience: settings.audience,
        token_endpoint: metadata.token_endpoint,
        revocation_endpoint: metadata.revocation_endpoint,
        refresh_token: issued.refresh_token,
        token: Some(token),
    };
    // An earlier refresh token is not revoked: providers would end the new sign-in with it.
    Store::beside_profiles()?.lock(provider.timeout())?.set(name, Some(sign_in))?;
    Ok(cluster)
}

fn offer(profile: &Profile) -> Result<wire::SignIn, Failure> {
    Endpoints::of(profile)?.run(async |client| Ok(client.sign_in_settings().await?))
}

fn no_sign_in() -> Failure {
    Failure::refused("the cluster offers no sign-in at an identity provider")
        .advise("Its nodes need the settings auth.oidc.issuer and auth.oidc.clientId. For an API key, omit --sso")
}

/// Asks the cluster whether it accepts the token. Returns its name, or its addresses if the token has no grants.
pub(super) fn check(endpoints: Endpoints) -> Result<String, Failure> {
    let ask = async |client: &Client| -> Result<String, Error> {
        let me = client.identity().await?;
        let person = me.name.map_or(me.principal.clone(), |name| format!("{name} ({})", me.principal));
        output::remark(&format!("signed in as {}", output::one_line(&person)));
        Ok(client.cluster().await?.cluster)
    };
    endpoints.run(async |client| match ask(&client).await {
        Ok(cluster) => Ok(cluster),
        Err(Error::Refused(refusal)) if refusal.slug() == Some(Slug::Forbidden) => {
            output::note(&format!("warning: {refusal}"));
            Ok(client.given_addresses().join(","))
        }
        Err(Error::Refused(refusal)) if refusal.status == 401 => {
            Err(Failure::refused(refusal.to_string()).advise("Nothing was saved"))
        }
        Err(error) => Err(error.into()),
    })
}

/// Removes the tokens of a profile, if it has any, and asks the provider to revoke the refresh token.
pub(super) fn sign_out(name: &str, profile: &Profile) -> Result<(), Failure> {
    let store = Store::beside_profiles()?;
    if !store.exists() {
        return Ok(());
    }
    let timeout = ConnectionOptions::default_timeout()?;
    let Some(sign_in) = store.lock(timeout)?.set(name, None)? else { return Ok(()) };
    let Some(refresh_token) = &sign_in.refresh_token else { return Ok(()) };
    let revoked = block_on(async {
        let endpoint = sign_in.revocation_endpoint.as_ref();
        let endpoint = endpoint.ok_or_else(|| Failure::failed("the identity provider has no endpoint for that"))?;
        let provider = Provider::new(&sign_in.client_id, profile.tls.authority(), timeout)?;
        Ok(provider.revoke(endpoint, refresh_token).await?)
    });
    if let Err(Failure { what, .. }) = revoked {
        output::note(&format!("warning: the refresh token was removed here, but not revoked: {what}"));
    }
    Ok(())
}

#[derive(clap::Args)]
#[command(after_help = TOKEN_EXAMPLES)]
pub(crate) struct TokenArguments {
    /// Use this profile of `confman login --sso` [env: CONFMAN_PROFILE] [default: that of the last login].
    #[arg(long, value_name = "NAME")]
    profile: Option<String>,
}

const TOKEN_EXAMPLES: &str = "\
Prints the token of your sign-in, for programs that cannot use its profile. The token is renewed first if half of its
lifetime has passed. Anybody who has it can act as you until it expires.

Examples:
  curl -H @<(echo \"Authorization: Bearer $(confman token)\") https://config-1:7400/api/v1/me
  CONFMAN_KEY=$(confman token --profile staging) CONFMAN_ADDRESS=https://staging:7400 python3 app.py

Exit codes: 0 success, 2 usage or no such sign-in, 3 the sign-in has ended, 4 the provider is unavailable.";

pub(crate) fn print_token(arguments: &TokenArguments) -> Result<(), Failure> {
    let advice = "Sign in with `confman login --sso --address URL`";
    let wanted = choice::profile_name(arguments.profile.as_deref());
    let found = profile::find(wanted.as_deref())?;
    let (name, profile) = found.ok_or_else(|| Failure::invalid("no profile is in use").advise(advice))?;
    // Whoever reads CONFMAN_ADDRESS would send the token there.
    let elsewhere = Source::of_variables().addresses;
    let is_own = |address: &String| {
        profile.addresses.iter().any(|own| own.trim_end_matches('/') == address.trim().trim_end_matches('/'))
    };
    if wanted.is_none() && !elsewhere.is_empty() && !elsewhere.iter().any(is_own) {
        let what = format!("CONFMAN_ADDRESS has other addresses than the profile {name}");
        return Err(Failure::invalid(what).advise("Name the profile of that cluster with --profile"));
    }
    let renewer = Renewer::of(&name, &profile, &profile.tls, ConnectionOptions::default_timeout()?)?;
    let no_token = || Failure::invalid(format!("the profile {name} has an API key or a certificate")).advise(advice);
    let Token { jwt, .. } = renewer.ok_or_else(no_token)?.token(None)?;
    output::print(&format!("{jwt}\n"))
}

/// Runs requests to the provider on a runtime of their own.
fn block_on<T>(work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| Failure::unavailable(format!("cannot start the client: {error}")))?;
    let result = runtime.block_on(work);
    // A name lookup may still hang.
    runtime.shutdown_background();
    result
}
