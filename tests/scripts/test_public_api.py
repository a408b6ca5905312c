"""scripts/public-api finds each kind of incompatible change in a small crate, and accepts compatible ones."""

import pathlib
import shutil
import subprocess
import tempfile
import unittest

SCRIPTS = pathlib.Path(__file__).resolve().parents[2] / "scripts"
NODE = '#[cfg(feature = "node")] '
CHANGELOG = "# Changelog\n\n## 2.0.0\n\n`Named::b`, `Named::B`, `S::bb`\n\n## 1.0.0\n\n`S::b`\n"

# Each case is a module. `«old¦new»` marks what changes after the release.
BREAKS = {
    "removed": ("«pub¦» fn f() {}", "f: removed"),
    "moved": ("pub mod «a¦b» { pub struct S; }", "a: removed"),
    "hidden": ("«¦#[doc(hidden)]» pub fn f() {}", "f: removed"),
    "second_path": ("pub struct S; pub mod a { «pub use super::S;¦» }", "a::S: removed"),
    "glob": ("mod a { «pub fn f() {}¦» pub fn g() {} } pub use a::*;", "f: removed"),
    "left_the_client": (f"«¦{NODE}» pub fn f() {{}}", "f: removed, moved or hidden (client)"),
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
    "field": ("pub struct Named { pub a: u8, «¦pub b: u8» }", "Named.b: a released type of the client grew"),
    "private_field": ("pub struct S { pub a: u8, «¦b: u8» }", "no longer `literal with named fields`"),
    "variant": ("pub enum E { A, «¦B» }", "E::B: a released type of the client grew"),
    "hidden_variant": ("pub enum E { A, «¦#[doc(hidden)] B» }", "E::B: a released type of the client grew"),
    "variant_field": ("pub enum E { A(u8, «¦u8») }", "E::A.1: a released type of the client grew"),
    "variant_of_node": (f"pub enum Named {{ A, «¦{NODE} B» }}", "of the client grew"),
    "wire": (NODE + "pub enum Named { A, «¦B» }", "of the client grew"),
    "node_field": (NODE + "pub struct S { pub a: u8, «¦pub b: u8» }", "name `S::b` in CHANGELOG.md"),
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
    "named_field": NODE + "pub struct Named { pub a: u8, «¦pub b: u8» }",
    "named_variant": NODE + "pub enum Named { A, «¦B(u8)» }",
    "joined_the_client": f"«{NODE}¦» pub enum E {{ A }}",
}


def version(text: str, is_new: bool) -> str:
    parts = text.replace("»", "«").split("«")
    return "".join(part.split("¦")[is_new] if "¦" in part else part for part in parts)


def compare(modules: dict[str, str]) -> subprocess.CompletedProcess[str]:
    """Releases the old version of the modules, and checks the new one."""
    source = "".join(f"pub mod {name} {{ {text} }}\n" for name, text in modules.items())
    with tempfile.TemporaryDirectory() as folder:
        root = pathlib.Path(folder)
        shutil.copytree(SCRIPTS, root / "scripts")
        (root / "tests/api").mkdir(parents=True)
        (root / "CHANGELOG.md").write_text(CHANGELOG)
        for is_new, options in [(False, ["--release", "1.0.0"]), (True, [])]:
            (root / "confman.rs").write_text(version(source, is_new))
            rustdoc = ["scripts/rustdoc", "--edition=2024", "--test", "confman.rs", "--cfg", 'feature="node"']
            built = subprocess.run(rustdoc, cwd=root, capture_output=True, text=True, check=False)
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

    def test_the_pass_that_writes_json_checks_links(self) -> None:
        result = compare({"a": '#[doc = "[`Missing`]"] fn f() {}'})
        self.assertNotEqual(result.returncode, 0)
        self.assertIn("unresolved link", result.stderr)
