//! The examples of `src/docs/client.md` compile. They name hosts that do not exist, so nothing runs them.

const PAGE: &str = include_str!("../../src/docs/client.md");

#[test]
fn each_example_of_the_page_is_compiled() {
    use examples::{live_view, stale_data, watch, with_tls, write_a_secret, write_and_list};

    let _compiled = (write_and_list, watch, with_tls, write_a_secret, stale_data, live_view);
    let unindented = |code: &str| code.lines().map(str::trim_start).collect::<Vec<_>>().join("\n");
    let compiled = unindented(include_str!("client_manual.rs"));
    let examples: Vec<&str> = PAGE.split("```rust\n").skip(1).filter_map(|rest| rest.split("```").next()).collect();
    assert!(!examples.is_empty());
    for example in examples {
        assert!(compiled.contains(&unindented(example)), "this file lacks an example of the page:\n{example}");
    }
}

#[expect(unused_variables)]
#[rustfmt::skip]
mod examples {
    use confman::client::{Client, ClientConfig};

    type Outcome = Result<(), Box<dyn std::error::Error>>;

    pub async fn write_and_list(key: &str) -> Outcome {
        use confman::client::{Client, ClientConfig};

        let config = ClientConfig::new(["http://10.0.0.1:7400", "http://10.0.0.2:7400"])?.with_key(key);
        let client = Client::new(config, confman::real::client_host()?);

        match client.set("payments", "db.url", "postgres://a", Default::default()).await {
            Ok(written) => println!("version {}", written.now.version),
            Err(error) if error.may_have_happened() => println!("the outcome is unknown: {error}"),
            Err(error) => println!("nothing was written: {error}"),
        }
        let entries = client.list("payments", "db.")?.all().await?;
        Ok(())
    }

    pub async fn watch(client: Client) -> Outcome {
        let mut watch = client.watch(Some("payments"), "db.", None).await?;
        loop {
            let change = watch.next().await?;
            println!("{}: {} changes", change.revision, change.events.len());
        }
    }

    pub fn with_tls(config: ClientConfig) -> Outcome {
        let tls = confman::real::TlsOptions { authority: Some("authority.pem".into()), ..Default::default() };
        let client = Client::new(config, confman::real::client_host_with_tls(&tls)?);
        Ok(())
    }

    pub async fn write_a_secret(client: Client) -> Outcome {
        let mut new = confman::wire::latest::NewValue::new("hunter2", Default::default());
        new.secret = Some(true);
        client.put_entry("payments", "db.password", &new).await?;
        Ok(())
    }

    pub async fn stale_data(client: Client) -> Outcome {
        let entry = client.get("payments", "db.url").await?;
        if let Some(staleness) = client.take_staleness() {
            eprintln!("{staleness}"); // It has the fields `node` and `age`.
        }
        Ok(())
    }

    pub async fn live_view(client: Client) -> Outcome {
        #[derive(serde::Deserialize)]
        struct Settings {
            #[serde(rename = "db.url")]
            db_url: String,
            #[serde(rename = "pool.size", default)]
            pool_size: u32,
        }

        let cache = confman::real::cache_file("payments.cache");
        let live = client.live::<Settings>("payments").with_cache(cache).with_restart_keys(["db.*"]);
        let (mut settings, updates) = live.start().await?;
        tokio::spawn(updates.run(|error| eprintln!("configuration: {error}")));

        println!("{}", settings.get().db_url);
        while let Some(new) = settings.changed().await {
            println!("{}", new.db_url);
        }
        println!("{}", settings.get().pool_size);
        Ok(())
    }
}
