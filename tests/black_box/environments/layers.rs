//! Own and inherited entries merge by one rule, in each output that nests keys.

use serde_json::{Value, json};

use super::with_keys;
use crate::groups::{command, run};
use crate::support::{ADMIN, binary};
use crate::user::User;

#[test]
fn files_variables_and_spring_get_the_merged_layers() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.run("import -n base --format yaml", "resources: {}\ntls:\nprobe: {port: 1}\nl[0]: a\nl[1]: b\n");
    admin.inherit("eu", &["base"]).expect(201);
    admin.run("import -n eu --format yaml --deny-warnings", "resources: {cpu: 2}\nprobe:\nl[0]: c\n");
    admin.inherit("shop", &["eu"]).expect(201);
    admin.run("import -n shop --format yaml --deny-warnings", "tls: {port: 8443}\n");

    let document = json!({ "l[0]": "c", "probe": null, "resources": { "cpu": 2 }, "tls": { "port": 8443 } });
    assert_eq!(admin.get("config/shop?effective=true&format=json&nested=true"), document);
    let rendered = run(&cluster, "render -n shop --format json --nested --out -");
    assert_eq!(serde_json::from_str::<Value>(&rendered).unwrap(), document);

    let properties = "l[0]=c\nprobe=\nresources.cpu=2\ntls.port=8443\n";
    assert_eq!(admin.ask("GET config/shop?effective=true&format=properties&indexed=true").body, properties);
    assert_eq!(admin.ask("GET config/shop?effective=true&format=properties&prefix=l").body, "l[0]=c\n");
    let spring = cluster.http.get(&format!("{}/spring/-/shop-default.properties", cluster.url(1)), Some(ADMIN));
    assert_eq!(spring.unwrap().body.replace(": ", "="), properties);

    for (names, kept, replaced) in
        [("spring", "L_0=c", "L_1="), ("dotnet", "tls__port=8443", "probe__port="), ("keep", "l[0]=c", "l[1]=")]
    {
        let mut program = command(&binary(), &cluster, &format!("run -n shop --names {names}"));
        let variables = String::from_utf8(program.args(["--", "env"]).output().unwrap().stdout).unwrap();
        let has = |start: &str| variables.lines().any(|line| line.starts_with(start));
        assert!(has(kept) && !has(replaced), "{names}");
    }

    let list = admin.get("config/shop?effective=true");
    assert_eq!(list["items"].as_array().unwrap().len(), 8);
    assert_eq!(list["ancestors"], json!(["eu", "base"]));
}
