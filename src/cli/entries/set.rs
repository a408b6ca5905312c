//! `confman set`.

use std::ffi::OsString;
use std::io::{self, IsTerminal};
use std::path::PathBuf;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use confman_client::{Client, Error};
use confman_core::wire::nesting::LABEL as NESTING_LABEL;
use confman_core::wire::{
    ChangeRequest, DraftRequest, Entry, FullEntry, Labels, NewValue, TxnOp, TxnRequest, ValueType,
};
use confman_plans::plan::{Overridden, Typing, enclosing_keys};

use super::warnings::Warnings;
use super::{nesting, not_found};
use crate::bulk::plan::consent::WarningOptions;
use crate::connection::WriteOptions;
use crate::input::InputOptions;
use crate::review::change::{self, ReviewOptions};
use crate::review::staged;
use crate::{Failure, output};

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Set {
    /// The namespace. It is created if it does not exist.
    namespace: String,
    /// The key.
    key: String,
    /// The value, or - to read it from standard input. Put -- before a value that looks like an option.
    #[arg(allow_negative_numbers = true, required_unless_present_any = ["secret", "file"])]
    value: Option<String>,
    /// Read the value from this file.
    #[arg(long, value_name = "FILE", conflicts_with = "value")]
    file: Option<PathBuf>,
    #[command(flatten)]
    input: InputOptions,
    /// Store the value encrypted. It is read from --file, from standard input, or from a prompt. A secret of one line
    /// is stored without its line break. A secret remains one without this option, also an inherited one.
    #[arg(long)]
    secret: bool,
    /// The type of the value. A value that does not parse as its type is refused [default: the type of the entry, also
    /// an inherited one, otherwise string].
    #[arg(long = "type", value_name = "TYPE", value_enum)]
    value_type: Option<ValueType>,
    /// Set a label. Can be repeated. The entry keeps its other labels.
    #[arg(long = "label", value_name = "NAME:VALUE")]
    labels: Vec<String>,
    /// Remove the label with this name. Can be repeated.
    #[arg(long = "remove-label", value_name = "NAME", conflicts_with = "no_labels")]
    removed_labels: Vec<String>,
    /// Remove all labels, except those of --label.
    #[arg(long)]
    no_labels: bool,
    #[command(flatten)]
    warnings: WarningOptions,
    #[command(flatten)]
    review: ReviewOptions,
    #[command(flatten)]
    options: WriteOptions,
}

const EXAMPLES: &str = "\
Where a policy has stages, the command rolls the value out, and ends when it is published.

Examples:
  confman set payments db.url postgres://db-1/payments
  confman set payments limits '{\"perDay\":100}' --type json
  confman set payments ca.pem - < ca.pem
  confman set payments db.password --secret
  confman set payments jvm.options -- -Xmx2g
  confman set payments db.url postgres://db-1/payments --label env:prod --label team:payments

Exit codes: 0 success, 1 rollout aborted, 2 usage, 3 refused, 4 unavailable (nothing was written), 5 outcome unknown
(read the entry before you set it again).";

impl Set {
    /// The value, and whether it comes from another program.
    fn value(&self) -> Result<(String, bool), Failure> {
        let cannot = |what: &str, error: io::Error| Failure::invalid(format!("cannot read {what}: {error}"));
        match (self.value.as_deref(), &self.file) {
            (_, Some(file)) => {
                Ok((self.input.file(file).map_err(|error| cannot(&file.display().to_string(), error))?, true))
            }
            (None | Some("-"), _) if self.secret && io::stdin().is_terminal() => {
                Ok((crate::terminal::secret::prompt("Secret value: ")?, false))
            }
            (None | Some("-"), _) => Ok((self.input.stdin_of_request()?, true)),
            (Some(_), _) if self.secret => {
                let what =
                    "a secret on the command line is visible to other processes, and is kept in the shell's history";
                Err(Failure::invalid(what).advise("Omit the value for a prompt, or use --file or standard input"))
            }
            (Some(value), _) => Ok((value.to_owned(), false)),
        }
    }
}

/// What the user has given.
struct Input {
    text: String,
    is_piped: bool,
    labels: Labels,
}

impl Input {
    fn read(arguments: &Set) -> Result<Input, Failure> {
        let (text, is_piped) = arguments.value()?;
        let labels = arguments.labels.iter().map(|label| parse_label(label)).collect::<Result<Labels, Failure>>()?;
        Ok(Input { text, is_piped, labels })
    }

    /// The output of another command ends with a line break, which is no part of a number or of a password.
    fn text_as(&self, value_type: ValueType, is_secret: bool) -> &str {
        match value_type {
            ValueType::Number | ValueType::Boolean if self.is_piped => self.text.trim(),
            ValueType::String if self.is_piped && is_secret && self.text.lines().count() == 1 => {
                self.text.trim_end_matches(['\r', '\n'])
            }
            _ => &self.text,
        }
    }

    /// All labels that the entry has afterwards. `None` if no option changes them.
    fn labels(&self, arguments: &Set, own: Option<&Entry>) -> Option<Labels> {
        if arguments.no_labels {
            return Some(self.labels.clone());
        }
        if self.labels.is_empty() && arguments.removed_labels.is_empty() {
            return None;
        }
        let mut labels = own.and_then(|entry| entry.labels.clone()).unwrap_or_default();
        // The label of the nesting has rules of its own.
        labels.retain(|name, _| name != NESTING_LABEL && !arguments.removed_labels.contains(name));
        labels.extend(self.labels.clone());
        Some(labels)
    }
}

/// Makes the new entry from the current one, and fails unless its warnings allow the write. Returns those that are not
/// printed yet.
async fn prepare(client: &Client, arguments: &Set, input: &Input) -> Result<(NewValue, Warnings), Failure> {
    let Set { namespace, key, warnings: options, .. } = arguments;
    let effective = client.effective().masked().get(namespace, key).await?;
    let replaces_secret = effective.as_ref().is_some_and(|entry| entry.secret);
    let is_secret = arguments.secret || replaces_secret;
    if arguments.secret && !replaces_secret && input.text.trim().is_empty() {
        return Err(Failure::invalid("the secret is empty: nothing was written"));
    }
    let value_type = match arguments.value_type {
        Some(value_type) => value_type,
        None => {
            let replaced = replaced(client, arguments, effective.as_ref()).await?;
            if let Some(outer) = &replaced {
                require_known_type(arguments, input, outer)?;
            }
            let old = replaced.and_then(|entry| Overridden::by(key, &entry));
            let typing = Typing::over(old, is_secret, |old| input.text_as(old, is_secret));
            typing.lost.map_or(Ok(typing.value_type), |lost| Err(misfit(arguments, lost)))?
        }
    };
    let labels = input.labels(arguments, effective.as_ref().filter(|entry| entry.from.is_none()));
    let mut new = NewValue {
        labels: nesting::labels_to_send(key, labels, effective.as_ref()),
        secret: is_secret.then_some(true),
        ..NewValue::new(input.text_as(value_type, is_secret), value_type)
    };
    let mut ops = [operation(arguments, &new)];
    let warnings = Warnings::after_offer(client, &mut ops, options).await?;
    let warnings = warnings.pass(options, Some("Use --secret to store a value encrypted"))?;
    if matches!(ops, [TxnOp::SetSecret { secret: true, .. }]) {
        new.secret = Some(true);
        new.value = input.text_as(value_type, true).to_owned();
    }
    Ok((new, warnings))
}

/// The refusal of a value that does not parse as the type of its entry. It does not quote the value.
fn misfit(Set { namespace, key, .. }: &Set, value_type: ValueType) -> Failure {
    let name = value_type.as_str();
    let valid =
        if value_type == ValueType::Boolean { "true or false".to_owned() } else { format!("a valid {name} value") };
    Failure::refused(format!("{namespace}/{key} has the type {name}, and the value does not parse as that"))
        .advise(format!("Nothing was written. Give {valid}, or change the type with --type string"))
}

pub(crate) fn run(arguments: &Set) -> Result<(), Failure> {
    let Set { namespace, key, review, options, .. } = arguments;
    let format = options.format()?;
    let input = Input::read(arguments)?;
    if let Some(reason) = &review.propose {
        let draft = options.run(async |client| propose(&client, arguments, &input, reason).await)?;
        return change::print_created(format, &draft);
    }
    let (new, written) = options.run(async |client| {
        let (new, warnings) = prepare(&client, arguments, &input).await?;
        let writer = review.writer(client);
        let written = writer.put_entry(namespace, key, &new).await;
        let written = staged::unless_required(written)?;
        warnings.print();
        Ok((new, written))
    })?;
    let verb = |is_new| if is_new { "created" } else { "updated" };
    let (did, mut entry) = match written {
        Some(written) => (verb(written.created), written.now),
        None => {
            let written = staged::run_op(options, operation(arguments, &new))?;
            let entry = written.entry(options).ok_or_else(|| not_found(namespace, key))?;
            (if written.is_unchanged() { "unchanged" } else { verb(entry.version == 1) }, entry)
        }
    };
    if entry.secret == Some(true) {
        entry.value = None;
    }
    let FullEntry { version, revision, .. } = &entry;
    output::print_result(format, &entry, &format!("{did} {namespace}/{key}: version {version}, revision {revision}\n"))
}

/// Adds a tip to the usage error of `confman set web PORT=80`.
pub(crate) fn with_tip(mut error: clap::Error, arguments: &[OsString]) -> clap::Error {
    let is_set = arguments.get(1).is_some_and(|command| command == "set");
    let is_miscounted = matches!(error.kind(), ErrorKind::MissingRequiredArgument | ErrorKind::UnknownArgument);
    let mut words = arguments.iter().skip(2).filter_map(|word| word.to_str());
    let has_assignment = words.any(|word| word.contains('=') && !word.starts_with('-'));
    if is_set && is_miscounted && has_assignment && error.get(ContextKind::Suggested).is_none() {
        let tip = "instead of KEY=VALUE, write `confman set NAMESPACE KEY VALUE`, with one command for each entry";
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    }
    error
}

async fn propose(client: &Client, arguments: &Set, input: &Input, reason: &str) -> Result<ChangeRequest, Failure> {
    let (new, warnings) = prepare(client, arguments, input).await?;
    // A draft may have old values with duplicate keys, but this value is new.
    if let Err(error) = new.value_type.check_new(&new.value) {
        let why =
            if new.secret.is_some() { "the secret does not parse as its type".to_owned() } else { error.to_string() };
        return Err(Failure::refused(why));
    }
    let empty = arguments.review.draft(reason, TxnRequest { compare: Vec::new(), ops: Vec::new() })?;
    let draft = DraftRequest { ops: vec![operation(arguments, &new)], ..empty };
    let created = client.with_default_stages().create_change(draft).await?;
    warnings.print();
    Ok(change::summary(created))
}

fn operation(arguments: &Set, new: &NewValue) -> TxnOp {
    TxnOp::set(arguments.namespace.clone(), arguments.key.clone(), new.clone())
}

/// The entry of which the value replaces all or a member. `effective` is the one with its key.
async fn replaced(client: &Client, arguments: &Set, effective: Option<&Entry>) -> Result<Option<Entry>, Error> {
    let Set { namespace, key, .. } = arguments;
    if effective.is_some() {
        return Ok(effective.cloned());
    }
    for outer in enclosing_keys(key) {
        if let Some(entry) = client.effective().masked().get(namespace, outer).await? {
            return Ok(Some(entry));
        }
    }
    Ok(None)
}

/// The types of the members of a secret are hidden, and programs take the string `false` for true.
fn require_known_type(Set { key, .. }: &Set, input: &Input, outer: &Entry) -> Result<(), Failure> {
    let is_member = outer.key != *key && outer.from.is_some() && outer.value_type == ValueType::Json;
    let is_switch = ["true", "false"].iter().any(|word| input.text.trim().eq_ignore_ascii_case(word));
    if is_member && outer.secret && is_switch {
        let why = format!("{key} overrides a member of the secret {}, whose type is not known", outer.key);
        return Err(Failure::refused(why).advise("Nothing was written. Add --type boolean or --type string"));
    }
    Ok(())
}

fn parse_label(text: &str) -> Result<(String, String), Failure> {
    let (name, value) = text
        .split_once(':')
        .ok_or_else(|| Failure::invalid(format!("invalid label {text:?}: use name:value, like env:prod")))?;
    Ok((name.to_owned(), value.to_owned()))
}
