//! Opens a page in a headless browser.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use serde_json::Value;

use crate::wait::wait_up_to;

/// The time limit for the browser. It is much longer than a page needs, because the machine may be busy.
const PATIENCE: Duration = Duration::from_secs(900);

/// The path of the browser, if one is installed.
pub fn find() -> Option<PathBuf> {
    let names = ["chromium", "chromium-browser", "google-chrome"];
    let folders = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&folders).flat_map(|folder| names.map(|name| folder.join(name))).find(|path| path.is_file())
}

/// A browser that ends with its test.
struct Browser(Child);

impl Drop for Browser {
    fn drop(&mut self) {
        // Both fail only if it has ended already.
        let _ = (self.0.kill(), self.0.wait());
    }
}

/// Opens a page with `#test` in its URL, which makes it check itself. Returns the result.
pub fn look(browser: &Path, page: &Path) -> Value {
    let profile = page.with_extension("profile.tmp");
    let document = page.with_extension("dom.tmp");
    let child = Command::new(browser)
        .args(["--headless", "--no-sandbox", "--disable-gpu", "--disable-quic", "--no-first-run"])
        .args(["--disable-background-networking", "--disable-component-update", "--disable-sync"])
        .args(["--window-size=1500,940", "--virtual-time-budget=20000", "--dump-dom"])
        .arg(format!("--user-data-dir={}", profile.display()))
        .arg(format!("file://{}#test", page.display()))
        .stdout(File::create(&document).unwrap())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let mut browser = Browser(child);
    wait_up_to(PATIENCE, "the browser to end", || {
        browser.0.try_wait().unwrap().ok_or_else(|| std::fs::read_to_string(&document).unwrap_or_default())
    });
    let text = std::fs::read_to_string(&document).unwrap();
    // This fails only if they do not exist.
    let _ = (std::fs::remove_file(&document), std::fs::remove_dir_all(&profile));
    let seen = text.split_once("<pre id=\"seen\"").and_then(|(_, rest)| rest.split_once('>'));
    let seen = seen.and_then(|(_, rest)| rest.split_once("</pre>")).map(|(seen, _)| seen);
    let seen = seen.expect("the page did not look at itself");
    serde_json::from_str(&seen.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&")).unwrap()
}
