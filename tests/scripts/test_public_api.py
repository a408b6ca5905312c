"""scripts/public-api finds each kind of incompatible change in a small crate, and accepts compatible ones."""

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

SCRIPTS = pathlib.Path(__file__).resolve().parents[2] / "scripts"
NODE = '#[cfg(feature = "node")] '
HIDE = "«¦#[doc(hidden)]» "
TWIN = "«¦#[doc(hidden)] pub mod latest { pub struct Twin; }» "

# Each case is a module. `«old¦new»` marks what changes after the release.
BREAKS = {
    "removed": ("«pub¦» fn f() {}", "f: removed"),
    "moved": ("pub mod «a¦b» { pub struct S; }", "a: removed"),
    "hidden": (HIDE + "pub fn f(«¦_: u8») {}", "f: no longer `fn()`"),
    "hidden_module": (HIDE + "pub mod a { pub enum E { A, «¦B» } }", "a::E::B: a closed type grew"),
    "hidden_impl": (f"pub struct S; {HIDE} impl S {{ pub fn f(«¦_: u8») {{}} }}", "S::f: no longer `fn()`"),
    "twin": (TWIN + "pub struct Twin; pub fn f(_: «¦latest::»Twin) {}", "now `fn(_::Twin)`"),
    "twin_impl": (TWIN + "pub struct Twin; pub trait T {} impl T for «¦latest::»Twin {}", "T: no longer `impl"),
    "node_item": (f"«¦{NODE} pub fn f() {{}}»", "f: a new item of the node"),
    "node_method": (f"pub struct S; {NODE} impl S {{ «¦pub fn f() {{}}» }}", "S::f: a new item of the node"),
    "closed_variant": ("#[non_exhaustive] pub enum E { A { a: u8, «¦b: u8» } }", "E::A.b: a closed type grew"),
    "unpin": ("pub struct S(«u8¦std::marker::PhantomPinned»);", "impl marker::Unpin"),
    "unwind": ("pub struct S<T>(T, «u8¦&'static mut u8»);", "> panic::UnwindSafe for"),
    "ref_unwind": ("pub struct S(«u8¦std::cell::Cell<u8>»);", "impl panic::RefUnwindSafe"),
    "second_path": ("pub struct S; pub mod a { «pub use super::S;¦» }", "a::S: removed"),
    "glob": ("mod a { «pub fn f() {}¦» pub fn g() {} } pub use a::*;", "f: removed"),
    "left_the_client": (f"«¦{NODE}» pub fn f() {{}}", "f: removed or moved (client)"),
    "parameter": ("pub fn f(_: Option<&[«u8¦u16»]>) {}", "now `fn(option::Option<&[u16]>)`"),
    "result": (NODE + "pub fn f() -> «u8¦u16» { 0 }", "now `fn() -> u16` (default)"),
    "same_name": ("pub fn f(_: std::«io¦fmt»::Error) {}", "now `fn(fmt::Error)`"),
    "private_alias": ("type A = «u8¦u16»; pub fn f(_: A) {}", "now `fn(u16)`"),
    "alias": ("pub type A = Box<dyn Fn(u8) «+ Send¦»>;", "A: no longer"),
    "receiver": ("pub struct S; impl S { pub fn f(&«¦mut» self) {} }", "S::f: no longer"),
    "bound": ("pub fn f<T>(_: T) «¦where T: Send» {}", "T: marker::Send"),
    "impl_bound": ("pub struct S<T>(T); impl<T«¦: Send»> S<T> { pub fn f() {} }", "S::f: no longer"),
    "item_type": ("pub fn f() -> impl Iterator<Item = «u8¦u16»> { 0..1 }", "Item = u16"),
    "not_const": ("pub «const¦» fn f() {}", "no longer `const`"),
    "now_async": ("pub «¦async» fn f() {}", "now `async fn()`"),
    "constant": ("pub const ALL: [u8; «1¦2»] = [0; «1¦2»];", "[u8; 2]"),
    "field_type": ("pub struct S { pub a: «u8¦u16» }", "S.a: no longer `field u8`"),
    "unnamed": ("mod a { pub struct «A¦B»; } pub fn f(_: a::«A¦B») {}", "f: no longer"),
    "derive": ("«#[derive(Clone)]¦» pub struct S;", "no longer `impl clone::Clone`"),
    "send": ("pub struct S(«u8¦std::sync::MutexGuard<'static, u8>»);", "impl marker::Send"),
    "sync": ("pub struct S(«u8¦std::cell::Cell<u8>»);", "impl marker::Sync"),
    "conversion": ("pub struct S; «impl From<S> for u8 { fn from(_: S) -> u8 { 0 } }¦»", "for u8"),
    "foreign_type": ("pub trait T {} «impl T for u8 {}¦»", "for u8"),
    "associated": ("pub trait T { type A; } impl T for u8 { type A = «u8¦u16»; }", "A = u16"),
    "field": ("pub struct Named { pub a: u8, «¦pub b: u8» }", "Named.b: a closed type grew"),
    "private_field": ("pub struct S { pub a: u8, «¦b: u8» }", "no longer `literal with named fields`"),
    "variant": ("pub enum E { A, «¦B» }", "E::B: a closed type grew"),
    "hidden_variant": ("pub enum E { A, «¦#[doc(hidden)] B» }", "E::B: a closed type grew"),
    "variant_field": ("pub enum E { A(u8, «¦u8») }", "E::A.1: a closed type grew"),
    "variant_of_node": (f"pub enum Named {{ A, «¦{NODE} B» }}", "a closed type grew"),
    "node_variant": (NODE + "pub enum Named { A, «¦B» }", "a closed type grew"),
    "node_field": (NODE + "pub struct S { pub a: u8, «¦pub b: u8» }", "S.b: a closed type grew"),
    "required": ("pub trait T { «¦#[doc(hidden)] fn f(&self);» }", "T::f: a released trait requires"),
    "no_default": ("pub trait T { fn f(&self) «{}¦;» }", "no longer `provided`"),
    "supertrait": ("pub trait T«¦: Send» {}", "now `trait: marker::Send`"),
    "not_dyn": ("pub trait T { «¦fn f<A>(&self) {}» }", "no longer `dyn compatible`"),
    "opened_enum": ("«¦#[non_exhaustive]» pub enum E { A }", "now `non_exhaustive`"),
    "opened_struct": (NODE + "«¦#[non_exhaustive]» pub struct Named { pub b: u8 }", "now `non_exhaustive`"),
    "new_struct": ("«¦pub struct S { pub a: u8 }»", "S: a new type needs #[non_exhaustive]"),
    "new_enum": ("«¦pub enum E { A }»", "E: a new type needs #[non_exhaustive]"),
}
COMPATIBLE = {
    "private_move": "mod «a¦b» { pub struct S; } pub use «a¦b»::S; pub fn f(_: S) {}",
    "shorter_path": "pub mod a { pub struct S(pub u8); } «¦pub use a::S;» pub fn f(_: a::S) {}",
    "first_path": "mod a { pub struct Late(pub u8); } «¦pub use a::Late;» pub fn f(_: a::Late) {}",
    "spelling": "pub struct S; impl S { pub fn f<T«: Send¦»>(«_a¦_b»: T) -> «S¦Self where T: Send» { S } }",
    "more": "«¦#[derive(Clone)]» pub struct S; impl S { pub «¦const» fn f() {} «¦pub fn g() {}» }",
    "inside": "pub struct S«(u8);¦{ a: u16, pub(crate) b: u8 }» impl S { «pub(crate) fn f() {}¦» }",
    "private_impl": "pub struct S; «struct P; impl From<P> for S { fn from(_: P) -> S { S } }¦»",
    "defaults": "pub trait T { fn f(&self) «;¦{} fn g(&self) {}» }",
    "new_types": "«¦#[non_exhaustive] pub enum E { A(u8) } pub struct S(u8); pub trait T { fn f(); }»",
    "simulator": "«¦#[doc(hidden)] pub enum E { A } mod a { #[doc(hidden)] pub enum F { A } } pub use a::F;»",
    "open_struct": "#[non_exhaustive] pub struct S { pub a: u8, «¦pub b: u8, c: u8» }",
    "open_enum": NODE + "#[non_exhaustive] pub enum E { A, «¦B(u8)» }",
    "hidden_since": HIDE + "pub mod a { #[derive(Clone)] pub struct S(pub u8); «¦pub enum E { A }» }",
    "never_promised": "#[doc(hidden)] pub mod a { «pub fn f() {}¦» pub enum E { A, «¦B» } }",
    "twin": TWIN + "pub struct Twin; pub fn f(_: Twin) {}",
    "node": f"pub struct Startup; «¦{NODE} pub trait T {{}} {NODE} impl Startup {{ pub fn with(_: &dyn T) {{}} }}»",
    "findable": f"{HIDE} pub mod a {{ pub struct S; }} pub fn f(_: a::S) {{}} «¦{NODE} pub use a::S;»",
    "joined_the_client": f"«{NODE}¦» pub enum E {{ A }}",
}


def version(text: str, is_new: bool) -> str:
    parts = text.replace("»", "«").split("«")
    return "".join(part.split("¦")[is_new] if "¦" in part else part for part in parts)


def compare(modules: dict[str, str]) -> subprocess.CompletedProcess[str]:
    """Releases the old version of the modules, and checks the new one."""
    source = "".join(f"pub mod {name} {{ {text} }}\n" for name, text in modules.items())
    return check_last([version(source, False), version(source, True)])


def describe(root: pathlib.Path, source: str) -> subprocess.CompletedProcess[str]:
    """Writes the JSON of a lower crate with this source, and of a root package that exports all of it."""
    (root / "confman_core.rs").write_text(source)
    (root / "confman.rs").write_text("pub use confman_core::*;")
    commands = """
        set -- --edition=2024 --cfg 'feature="node"'
        rustc "$@" --crate-type=lib --cap-lints=allow confman_core.rs
        scripts/rustdoc "$@" --test confman_core.rs
        scripts/rustdoc "$@" --test confman.rs --extern=confman_core=libconfman_core.rlib
    """
    variables = {**os.environ, "CARGO_PKG_NAME": "confman", "CONFMAN_API_JSON": "target/api"}
    return subprocess.run(["sh", "-ec", commands], cwd=root, env=variables, capture_output=True, text=True, check=False)


def check_last(sources: list[str]) -> subprocess.CompletedProcess[str]:
    """Releases each version of a crate but the last, and checks that one. Stops at the first failure."""
    with tempfile.TemporaryDirectory() as folder:
        root = pathlib.Path(folder)
        shutil.copytree(SCRIPTS, root / "scripts")
        (root / "tests/api").mkdir(parents=True)
        for features in ("client", "default"):
            (root / f"tests/api/{features}.txt").write_text("no release\n")
        for number, source in enumerate(sources, 1):
            options = ["--release", f"{number}.0.0"] if number < len(sources) else []
            built = describe(root, source)
            if built.returncode:
                return built
            command = [str(root / "scripts/public-api"), "--no-build", *options]
            result = subprocess.run(command, capture_output=True, text=True, check=False)
            if result.returncode == 3:
                raise unittest.SkipTest(result.stdout)
            if result.returncode:
                break
        return result


class PublicApi(unittest.TestCase):
    def test_each_break_is_found(self) -> None:
        result = compare({name: text for name, (text, _) in BREAKS.items()})
        self.assertEqual(result.returncode, 1)
        self.assertIn("default:", result.stdout, result.stderr)
        for name, (_, expected) in BREAKS.items():
            with self.subTest(name):
                found = [line for line in result.stderr.splitlines() if line.startswith(f"{name}::")]
                self.assertIn(expected, "\n".join(found))

    def test_compatible_changes_pass(self) -> None:
        result = compare(COMPATIBLE)
        self.assertEqual(result.returncode, 0, result.stderr)

    def test_a_release_keeps_earlier_promises_and_adds_no_hidden_ones(self) -> None:
        first = "pub mod a { pub fn old() {} #[non_exhaustive] pub struct S {} }"
        second = """#[doc(hidden)] pub mod a {
            pub fn old() {}
            pub fn new() {}
            #[derive(Clone)] #[non_exhaustive] pub struct S { pub new: u8 }
            impl S { pub fn new() {} }
        }"""
        result = check_last([first, second, "#[doc(hidden)] pub mod a { #[non_exhaustive] pub struct S {} }"])
        self.assertEqual(result.stderr, "a::old: removed or moved (client, default)\n")

    def test_a_release_cannot_drop_a_promise(self) -> None:
        self.assertIn("f: removed", check_last(["pub fn f() {}", "", ""]).stderr)

    def test_the_pass_that_writes_json_checks_links(self) -> None:
        result = compare({"a": '#[doc = "[`Missing`]"] fn f() {}'})
        self.assertNotEqual(result.returncode, 0)
        self.assertIn("unresolved link", result.stderr)
