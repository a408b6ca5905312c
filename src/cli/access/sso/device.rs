//! The device flow (RFC 8628): the person signs in with a browser on any machine, while the command polls.

use std::time::Duration;

use serde::Deserialize;
use tokio::time::{Instant, sleep};

use super::pkce::Pkce;
use super::provider::{Metadata, Parameters, Provider, ProviderError, check_url, shown};
use super::tokens::Issued;
use crate::{Failure, output};

const GRANT_TYPE: &str = "urn:ietf:params:oauth:grant-type:device_code";
/// The time between two polls if the provider names none, and what `slow_down` adds to it (sections 3.2 and 3.5).
const INTERVAL_STEP: Duration = Duration::from_secs(5);
const INTERVAL_MIN: Duration = Duration::from_secs(1);
/// The command gives up if so many polls in a row find no provider.
const FAILED_POLLS_MAX: u32 = 3;

/// The response that begins the flow (section 3.2). Times are in seconds.
#[derive(Deserialize)]
struct Authorization {
    device_code: String,
    user_code: String,
    verification_uri: String,
    verification_uri_complete: Option<String>,
    expires_in: u32,
    interval: Option<u32>,
}

pub(super) async fn sign_in(
    provider: &Provider,
    metadata: &Metadata,
    parameters: &Parameters<'_>,
) -> Result<Issued, Failure> {
    let endpoint = metadata.device_authorization_endpoint.as_ref().ok_or_else(|| {
        Failure::refused("the identity provider does not offer the device flow").advise("Omit --device")
    })?;
    // The RFC has no PKCE. Keycloak requires it here if the client does, and providers must ignore unknown parameters.
    let pkce = Pkce::random()?;
    let authorization: Authorization = provider.post(endpoint, &[parameters, &pkce.challenge()].concat()).await?;
    let url = authorization.verification_uri_complete.as_ref().unwrap_or(&authorization.verification_uri);
    check_url(url, &metadata.issuer)?;
    let code = shown(&authorization.user_code);
    output::remark(&format!("Sign in at this page, on any machine. Your code is {code}.\n\n  {url}\n"));

    let form = [("grant_type", GRANT_TYPE), ("device_code", &authorization.device_code), pkce.verifier()];
    poll(&authorization, async || provider.post(&metadata.token_endpoint, &form).await).await
}

async fn poll<T>(
    authorization: &Authorization,
    mut ask: impl AsyncFnMut() -> Result<T, ProviderError>,
) -> Result<T, Failure> {
    let seconds = |count: u32| Duration::from_secs(count.into());
    let deadline = Instant::now() + seconds(authorization.expires_in);
    let mut interval = authorization.interval.map_or(INTERVAL_STEP, seconds).max(INTERVAL_MIN);
    let mut failed_polls = 0;
    while Instant::now() < deadline {
        sleep(interval.min(deadline - Instant::now())).await;
        match ask().await {
            Ok(issued) => return Ok(issued),
            Err(ProviderError::Refused(refusal)) => {
                failed_polls = 0;
                match refusal.error.as_str() {
                    "authorization_pending" => {}
                    "slow_down" => interval += INTERVAL_STEP,
                    "expired_token" => break,
                    // Some providers forget a code when it expires.
                    "invalid_grant" if Instant::now() + INTERVAL_MIN >= deadline => break,
                    _ => return Err(ProviderError::Refused(refusal).into()),
                }
            }
            Err(unavailable) => {
                failed_polls += 1;
                if failed_polls == FAILED_POLLS_MAX {
                    return Err(unavailable.into());
                }
                interval *= 2;
            }
        }
    }
    Err(Failure::refused("the code has expired before the sign-in was confirmed").advise("Run the command again"))
}

#[cfg(test)]
mod tests {
    use super::super::provider::ErrorResponse;
    use super::*;

    /// The times of the polls in seconds, and the error. The last response is repeated.
    async fn polls(interval: Option<u32>, responses: &[&str]) -> (Vec<u64>, Option<String>) {
        let authorization = Authorization {
            device_code: String::new(),
            user_code: String::new(),
            verification_uri: String::new(),
            verification_uri_complete: None,
            expires_in: 30,
            interval,
        };
        let (began, mut times) = (Instant::now(), Vec::new());
        let ask = async || {
            times.push(began.elapsed().as_secs());
            match responses[times.len().min(responses.len()) - 1] {
                "ok" => Ok(()),
                "down" => Err(ProviderError::Unavailable("down".to_owned())),
                error => {
                    Err(ProviderError::Refused(ErrorResponse { error: error.to_owned(), error_description: None }))
                }
            }
        };
        let error = poll(&authorization, ask).await.err().map(|failure| failure.what);
        (times, error)
    }

    #[tokio::test(start_paused = true)]
    async fn polls_keep_the_interval_of_the_provider() {
        let pending = "authorization_pending";
        assert_eq!(polls(None, &[pending, "ok"]).await, (vec![5, 10], None));
        assert_eq!(polls(Some(0), &[pending, "slow_down", pending, "ok"]).await, (vec![1, 2, 8, 14], None));
        assert_eq!(polls(Some(1), &["down", "down", pending, "down", "ok"]).await, (vec![1, 3, 7, 11, 19], None));
    }

    #[tokio::test(start_paused = true)]
    async fn polls_end() {
        for (response, times, text) in [
            ("authorization_pending", vec![12, 24, 30], "has expired"),
            ("expired_token", vec![12], "has expired"),
            ("invalid_grant", vec![12], "refused the sign-in: invalid_grant"),
            ("access_denied", vec![12], "refused the sign-in: access_denied"),
        ] {
            let (polled, error) = polls(Some(12), &[response]).await;
            assert_eq!(polled, times);
            assert!(error.unwrap().contains(text), "{response}");
        }
        assert_eq!(polls(Some(1), &["down"]).await, (vec![1, 3, 7], Some("down".to_owned())));
    }
}
