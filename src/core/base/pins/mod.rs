//! Checks the pinned bytes of everything that is stored or sent. `tests/formats/README.md` describes the files.

mod tracer;

use std::collections::BTreeSet;
use std::fmt::{Debug, Display};
use std::fs;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use self::tracer::{Tracer, Variant};

/// With this variable, the tests rewrite the renderings and add missing facts. They change no bytes and no facts.
const REWRITE: &str = "CONFMAN_REWRITE_PINS";
/// The start of the line that shows what serde reads.
const FORM: &str = "  form: ";
/// The start of a line that shows the decoded value.
const VALUE: &str = "  value: ";

/// One file of samples.
pub struct Pins {
    path: PathBuf,
    samples: Vec<Sample>,
    errors: Vec<String>,
}

struct Sample {
    /// The name and the bytes, as the file has them.
    heading: String,
    /// The lines below the heading.
    recorded: Vec<String>,
    /// `None` until a test has checked the sample.
    observed: Option<Observed>,
}

/// What the current code makes of a sample.
#[derive(Default)]
pub struct Observed {
    lines: Vec<String>,
    /// All variants of the enums that the sample contains.
    variants: BTreeSet<Variant>,
}

/// Decodes a sample, and returns the bytes of encoding it again.
type Codec<'a> = &'a mut dyn FnMut(&'static [u8], &mut Observed) -> Result<Vec<u8>, String>;

impl Observed {
    /// Shows the decoded value. This is for types that are converted from the form that serde reads.
    pub fn value(&mut self, value: &dyn Debug) {
        self.lines.push(format!("{VALUE}{value:?}"));
    }

    /// Pins something that is computed from the sample, such as a hash.
    pub fn fact(&mut self, name: &str, fact: &dyn Display) {
        self.lines.push(format!("  {name}: {fact}").trim_end().to_owned());
    }

    fn form(&mut self, mut tracer: Tracer) {
        self.lines.push(format!("{FORM}{}", tracer.text));
        self.variants.append(&mut tracer.variants);
    }
}

impl Sample {
    fn name_and_hex(&self) -> (&str, &str) {
        self.heading.split_once(' ').unwrap_or((&self.heading, ""))
    }

    fn compare(&self, is_rewriting: bool) -> Result<String, String> {
        let Some(Observed { lines, .. }) = &self.observed else {
            return Err(format!("{}\n  no test checks samples of this name", self.heading));
        };
        let mut facts = self.recorded.iter().filter(|line| !line.starts_with(FORM) && !line.starts_with(VALUE));
        let observed = lines.join("\n");
        let advice = if !facts.all(|fact| lines.contains(fact)) {
            "a pinned fact has changed".to_owned()
        } else if *lines != self.recorded && !is_rewriting {
            format!("if the sample is new or only names have changed, run with {REWRITE}=1")
        } else {
            return Ok(format!("{}\n{observed}", self.heading).trim_end().to_owned() + "\n");
        };
        Err(format!("{}\n{}\nis now\n{observed}\n{advice}", self.heading, self.recorded.join("\n")))
    }
}

impl Pins {
    /// Reads `tests/formats/{file}.txt`, lets `check` name the type of each sample, and panics on any difference.
    pub fn verify(file: &str, check: fn(&mut Pins)) {
        let path = folder().join(file).with_extension("txt");
        let mut samples: Vec<Sample> = Vec::new();
        for line in fs::read_to_string(&path).expect("the file exists").lines().filter(|line| !line.is_empty()) {
            match samples.last_mut() {
                Some(sample) if line.starts_with(' ') => sample.recorded.push(line.to_owned()),
                _ => samples.push(Sample { heading: line.to_owned(), recorded: Vec::new(), observed: None }),
            }
        }
        let mut pins = Pins { path, samples, errors: Vec::new() };
        check(&mut pins);
        pins.finish();
    }

    /// Checks that the samples of this name are the postcard bytes of a `T`.
    pub fn check<T: Serialize + Deserialize<'static>>(&mut self, name: &str) {
        self.check_with(name, &mut |_: T, _| ());
    }

    /// Like [`Pins::check`], and shows the decoded value too.
    pub fn check_value<T: Serialize + Deserialize<'static> + Debug>(&mut self, name: &str) {
        self.check_with(name, &mut |value: T, observed| observed.value(&value));
    }

    /// Like [`Pins::check`], and passes each decoded value to `observe`.
    pub fn check_with<T: Serialize + Deserialize<'static>>(
        &mut self,
        name: &str,
        observe: &mut dyn FnMut(T, &mut Observed),
    ) {
        self.check_codec(name, &mut |bytes, observed| {
            let mut tracer = Tracer::new(bytes);
            let value = T::deserialize(&mut tracer).map_err(|error| format!("{error}, after {}", tracer.text))?;
            let encoded = postcard::to_vec(&value).expect("a decoded value can be encoded");
            observed.form(tracer);
            observe(value, observed);
            Ok(encoded)
        });
    }

    /// Checks the samples of a format that has its own functions to decode and encode.
    pub fn check_codec(&mut self, name: &str, codec: Codec<'_>) {
        self.require(name);
        for sample in self.samples.iter_mut().filter(|sample| sample.name_and_hex().0 == name) {
            // Some types borrow from their bytes.
            let bytes: &[u8] = hex::decode(sample.name_and_hex().1.replace(' ', "")).expect("a sample is hex").leak();
            let error = match codec(bytes, sample.observed.insert(Observed::default())) {
                Ok(encoded) if encoded == bytes => continue,
                Ok(encoded) => format!("is now encoded as {}", hex::encode(encoded)),
                Err(error) => format!("cannot be decoded: {error}"),
            };
            self.errors.push(format!("{}\n{error}", sample.heading));
        }
    }

    /// Requires a sample of this name.
    pub fn require(&mut self, name: &str) {
        if !self.samples.iter().any(|sample| sample.name_and_hex().0 == name) {
            self.errors.push(format!("{name} has no pinned bytes: add a sample"));
        }
    }

    /// The names of the variants of an enum that a checked sample contains.
    pub fn variants_of(&self, of_enum: &str) -> Vec<&'static str> {
        let names = Vec::from_iter(self.variants().iter().filter(|it| it.of_enum == of_enum).map(|it| it.name));
        assert!(!names.is_empty(), "no sample contains an enum {of_enum}: {:#?}", self.errors);
        names
    }

    fn variants(&self) -> BTreeSet<Variant> {
        self.samples.iter().flat_map(|sample| &sample.observed).flat_map(|it| &it.variants).copied().collect()
    }

    fn finish(mut self) {
        let is_rewriting = std::env::var_os(REWRITE).is_some();
        let mut texts = Vec::new();
        for sample in &self.samples {
            match sample.compare(is_rewriting) {
                Ok(text) => texts.push(text),
                Err(error) => self.errors.push(error),
            }
        }
        // This needs the files of the other tests, so it cannot run while they are rewritten.
        if !is_rewriting {
            let pinned = pinned_variants();
            for variant in self.variants().iter().filter(|variant| !pinned.contains(&variant.to_string())) {
                self.errors.push(format!("{variant} has no pinned bytes: add a sample"));
            }
        }
        assert!(self.errors.is_empty(), "{}:\n\n{}\n", self.path.display(), self.errors.join("\n\n"));
        if is_rewriting {
            fs::write(&self.path, texts.join("\n")).expect("the file is writable");
        }
    }
}

fn folder() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../tests/formats")
}

/// Each `Enum::Variant` that a sample of any file contains. The test of that file checks its renderings.
fn pinned_variants() -> BTreeSet<String> {
    let mut pinned = BTreeSet::new();
    let paths = fs::read_dir(folder()).expect("the folder exists").flatten().map(|file| file.path());
    for path in paths.filter(|path| path.extension().is_some_and(|extension| extension == "txt")) {
        for form in fs::read_to_string(path).expect("the file is text").lines().filter(|line| line.starts_with(FORM)) {
            let words = form.split(|c: char| !c.is_alphanumeric() && c != ':');
            pinned.extend(words.filter(|word| word.contains("::")).map(|word| word.trim_end_matches(':').to_owned()));
        }
    }
    pinned
}
