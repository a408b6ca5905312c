//! The adapter of the Rust live view: see `src/docs/sdk-contract.md`. `adapters.py` links it with the build of the
//! feature `client`. As an example of cargo, it would also need all dependencies of the tests.

use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{env, fs, io};

use confman::client::{Client, ClientConfig, Error, LiveBuilder, LiveError};
use confman::wire::Slug;
use serde_json::{Value, json};

#[derive(serde::Deserialize)]
#[serde(try_from = "Value")]
struct Checked(Value);

impl TryFrom<Value> for Checked {
    type Error = String;

    fn try_from(value: Value) -> Result<Checked, String> {
        match value.pointer("/pool/size") {
            Some(size) if size.as_u64() < Some(1) => Err(format!("refused by parse: {value}")),
            _ => Ok(Checked(value)),
        }
    }
}

fn shown(error: &LiveError) -> Value {
    let kind = match error {
        LiveError::Client(error) if error.slug() == Some(Slug::UpgradeInProgress) => "unsupported",
        LiveError::Client(Error::Refused(_)) => "refused",
        LiveError::NotFound(_) => "not-found",
        LiveError::Misfit(_) | LiveError::Rejected { .. } => "misfit",
        LiveError::CacheNotWritten(_) | LiveError::SecretsNotCached(_) => "cache",
        _ => "unavailable",
    };
    json!({ "kind": kind, "message": format!("{error} {error:?}") })
}

fn builder(options: &Value) -> Option<LiveBuilder<Checked>> {
    let key = || Some(fs::read_to_string(env::var("CONFMAN_KEY_FILE").ok()?).ok()?.trim().to_owned());
    let timeout = Duration::from_secs(env::var("CONFMAN_TIMEOUT").ok()?.strip_suffix('s')?.parse().ok()?);
    let config = ClientConfig::new(env::var("CONFMAN_ADDRESS").ok()?.split(',')).ok()?;
    let config = config.with_key(key()?).with_key_renewal(key).with_timeout(timeout);
    let client = Client::new(config, confman::real::client_host().ok()?);
    let client = if options["resolve"] == true { client.resolved() } else { client };
    let live = client.live(options["namespace"].as_str()?).with_prefix(options["prefix"].as_str().unwrap_or_default());
    let live = if options["flat"] == true { live } else { live.nested() };
    let live = if options["own"] == true { live.own() } else { live };
    let live = if options["cacheSecrets"] == true { live.with_cached_secrets() } else { live };
    let live =
        live.with_restart_keys(options["restartKeys"].as_array().into_iter().flatten().filter_map(Value::as_str));
    Some(match options["cache"].as_str() {
        Some(file) => live.with_cache(confman::real::cache_file(file)),
        None => live,
    })
}

async fn serve(options: Value) {
    let (view, updates) = match builder(&options).expect("valid options and variables").start().await {
        Ok(started) => started,
        Err(error) => return println!("{}", json!({ "error": shown(&error) })),
    };
    let [changes, errors] = [(); 2].map(|()| Arc::new(Mutex::new(Vec::new())));
    let recorder = |list: Arc<Mutex<Vec<Value>>>| move |item| list.lock().expect("no holder panics").push(item);
    let (record_change, record_error) = (recorder(changes.clone()), recorder(errors.clone()));
    let updates = tokio::spawn(updates.run(move |error| record_error(shown(&error))));
    let (mut failing, mut listening) = (view.clone(), view.clone());
    let callbacks = [
        tokio::spawn(async move { assert!(options["throws"] != true || failing.changed().await.is_none()) }),
        tokio::spawn(async move {
            while let Some(value) = listening.changed().await {
                record_change(value.0.clone());
            }
        }),
    ];
    let is_crash = loop {
        let (value, current) = (view.get(), view.is_current());
        let mut state = json!({ "value": value.0, "current": current, "changes": changes, "errors": errors });
        state["needsRestart"] = json!(view.needs_restart());
        println!("{state}");
        let line = tokio::task::spawn_blocking(|| io::stdin().lines().next()?.ok()).await.expect("it does not panic");
        let command: Value = serde_json::from_str(&line.unwrap_or_default()).unwrap_or_default();
        match command["do"].as_str() {
            Some("get") => {}
            Some("reject") => view.reject(command["reason"].as_str().expect("a reason")),
            Some("record") => {
                for (member, ok) in [("ok", true), ("failed", false)] {
                    (0..command[member].as_u64().unwrap_or_default()).for_each(|_| view.record(ok));
                }
            }
            other => break other == Some("crash"),
        }
    };
    for callback in callbacks {
        callback.abort();
        _ = callback.await;
    }
    tokio::spawn(async move {
        let _last = view;
        assert!(!is_crash);
    });
    updates.await.expect("the updates do not panic");
    assert!(!is_crash);
}

fn main() -> io::Result<()> {
    let options = serde_json::from_str(&env::args().nth(1).unwrap_or_default())?;
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(serve(options));
    Ok(())
}
