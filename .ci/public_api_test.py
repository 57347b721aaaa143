"""Tests public_api.py on two small packages. The compiler confirms each verdict with a program of the release."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from api_items import Packages
from public_api import additions, breaks, list_errors

RELEASE = """
#[doc(hidden)]
pub mod items {
    pub const FEATURES: [u8; 2] = [0; 2];
    pub const LIMIT: u32 = 1;
    #[derive(Clone)] pub struct Options { pub size: u8 }
    pub struct Id(pub u8);
    pub struct View { pub steps: u64, secret: u8 }
    pub enum Phase { Idle, Busy { since: u8 } }
    #[non_exhaustive] pub enum Reason { Late }
    pub trait Host { fn serve(&self); }
    pub fn start(options: &Options) -> Option<View> { None }
    impl View {
        pub const fn at<T: Copy>(&self, step: T) -> Self { loop {} }
        pub fn handle(&self) -> private::Handle { loop {} }
    }
    mod private {
        pub struct Inner(pub i8);
        impl From<Inner> for Handle { fn from(_: Inner) -> Self { Self } }
        pub struct Handle;
        impl Handle { pub fn stop(&self) {} }
    }
}
pub use items::start;
"""

PROGRAM = """
use epaxos_upper::items::{Phase::Idle, *};
struct Own;
impl Host for Own { fn serve(&self) {} }
const fn constant(view: &View) -> View { view.at(&1.0) }
fn run(phase: Phase, host: &dyn Host) -> impl Send {
    let [_, _] = FEATURES;
    let _: (u32, Id, Reason) = (LIMIT, Id(1), Reason::Late);
    match phase { Idle | Phase::Busy { since: _ } => {} }
    let view: Option<View> = epaxos_upper::start(&Options { size: 1 }.clone());
    view.inspect(|view| { let _: u64 = view.steps; view.handle().stop() })
}
"""

# Each change is a text, its replacement, and a part of the report.
BREAKING = {
    "a path": ("pub use items::start;", "", "epaxos_upper::start has"),
    "a parameter": ("options: &Options", "options: Options", "start has the signature"),
    "a result": ("Option<View>", "Option<Id>", "start has the signature"),
    "a bound": ("T: Copy", "T: Copy + Eq", "View::at has the signature"),
    "a const fn": ("const fn", "fn", "View::at is a const fn"),
    "the type of a constant": ("u32", "u64", "LIMIT is a constant of the type u32"),
    "the length of a constant": ("; 2]", "; 3]", "FEATURES is a constant of the type [u8; 2]"),
    "a new public field": ("size: u8", "size: u8, pub more: u8", "Options has exactly the fields"),
    "a first private field": ("size: u8", "size: u8, more: u8", "Options has exactly the fields"),
    "a field of a tuple": ("(pub u8)", "(pub u8, u8)", "Id has exactly the fields"),
    "a field of a variant": ("since: u8", "since: u8, by: u8", "Busy has exactly the fields"),
    "the type of a field": ("steps: u64", "steps: u8", "View.steps has the type"),
    "a new variant": ("Idle,", "Idle, Done,", "Phase has exactly the variants"),
    "a hidden variant": ("Idle,", "Idle, #[doc(hidden)] Done,", "Phase has exactly the variants"),
    "a lost variant": ("Late", "Early", "Reason::Late is a variant"),
    "non_exhaustive": ("pub enum Phase", "#[non_exhaustive] pub enum Phase", "Phase has exactly"),
    "an alias of an enum": ("pub enum Phase", "pub type Phase = New; pub enum New", "is no type alias"),
    "a derived trait": ("#[derive(Clone)]", "", "implements core::clone::Clone"),
    "an auto trait": ("secret: u8", "secret: *mut u8", "implements core::marker::Send"),
    "a required method": ("fn serve", "fn more(&self); fn serve", "Host requires exactly"),
    "a generic method": ("fn serve", "fn more<T>(&self) {} fn serve", "Host is dyn compatible"),
    "a type without a path": ("fn stop", "fn end", "Handle::stop has the signature"),
}

HARMLESS = {
    "a new item": ("pub use", "pub struct New; pub use"),
    "fields beside a private one": ("secret: u8", "secret: u16, pub more: u8"),
    "a variant of a non_exhaustive enum": ("Late", "Late, Early"),
    "a private type": ("Inner", "Other"),
    "a provided method": ("fn serve", "fn more(&self) {} fn serve"),
    "the names of parameters": ("<T: Copy>(&self, step: T) -> Self", "<S: Copy>(&self, to: S) -> View"),
    "a new name with an alias": ("pub struct View", "pub type View = V; pub struct V"),
    "a new name with an export": ("pub enum Phase", "pub use P as Phase; pub enum P"),
}

# Each change is a text, its replacement, and the new paths below `epaxos_upper`.
ADDING = {
    "a type": ("pub use", "pub struct New { pub id: u8, own: u8 } pub use", ["New", "New.id"]),
    "a generic type": ("pub use", "pub struct G<T>(T); impl G<u8> { pub fn f() {} } pub use", ["G", "G::f"]),
    "a hidden function": ("pub use", "#[doc(hidden)] pub fn new() {} pub use", ["new"]),
    "a shorter path": ("pub use", "pub use items::View; pub use", ["View"]),
    "a method": ("pub fn handle", "pub fn more(&self) {} pub fn handle", ["items::View::more"]),
    "a provided method": ("fn serve", "fn more(&self) {} fn serve", ["items::Host::more"]),
    "a field": ("secret: u8", "secret: u8, pub more: u8", ["items::View.more"]),
    "a variant": ("Late", "Late, Early", ["items::Reason::Early"]),
    "a derived trait": ("(Clone)", "(Clone, Debug)", []),
    "a private method": ("pub fn handle", "pub(crate) fn more(&self) {} pub fn handle", []),
    "an unreachable type": ("pub struct Handle;", "pub struct Handle; pub struct New;", []),
}


class PublicApi(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.released, _ = build(RELEASE)

    def test_each_breaking_change_fails(self):
        for name, (old, new, expected) in BREAKING.items():
            with self.subTest(name):
                present, compiles = build(RELEASE.replace(old, new))
                self.assertFalse(compiles)
                self.assertIn(expected, "\n".join(breaks(self.released, present)))

    def test_each_harmless_change_passes(self):
        for name, (old, new) in HARMLESS.items():
            with self.subTest(name):
                self.assertIn(old, RELEASE)
                present, compiles = build(RELEASE.replace(old, new))
                self.assertTrue(compiles)
                self.assertEqual(breaks(self.released, present), [])

    def test_each_new_path_is_found(self):
        for name, (old, new, paths) in ADDING.items():
            with self.subTest(name):
                self.assertIn(old, RELEASE)
                present, _ = build(RELEASE.replace(old, new))
                expected = {f"epaxos_upper::{path}" for path in paths}
                self.assertEqual(additions(self.released, present), expected)

    def test_the_list_names_exactly_the_new_paths(self):
        text = "# Why.\r\n\r\na::kept  # Why.\r\na::gone\r\n"
        self.assertEqual(list_errors({"a::kept", "a::gone"}, text), [])
        self.assertEqual(
            list_errors({"a::kept", "a::new"}, text),
            ["new, but not listed: a::new", "listed, but not new: a::gone"],
        )

    def test_items_may_move_to_another_package(self):
        present, compiles = build("pub use epaxos_lower::*;", lower=RELEASE)
        self.assertTrue(compiles)
        self.assertEqual(breaks(self.released, present), [])


def build(upper, lower=""):
    """Returns the packages with these sources, and whether the program compiles against them."""
    with tempfile.TemporaryDirectory() as folder:

        def run(tool, name, source):
            options = f"- --crate-name {name} --crate-type lib --edition 2024 -A warnings -L ."
            libraries = [f"--extern={file.stem[3:]}={file}" for file in Path(folder).glob("*.rmeta")]
            command = [*tool.split(), *options.split(), *libraries]
            environment = os.environ | {"RUSTC_BOOTSTRAP": "1"}
            return subprocess.run(
                command,
                input=source,
                text=True,
                cwd=folder,
                env=environment,
                capture_output=True,
                check=False,
            )

        rustc = "rustc --emit metadata"
        rustdoc = "rustdoc -Z unstable-options --output-format json -o . --document-hidden-items --document-private-items"
        for name, source in [("epaxos_lower", lower), ("epaxos_upper", upper)]:
            for tool in [rustdoc, rustc] if source else []:
                result = run(tool, name, source)
                assert result.returncode == 0, result.stderr
        return Packages(Path(folder)), run(rustc, "program", PROGRAM).returncode == 0


if __name__ == "__main__":
    unittest.main()
