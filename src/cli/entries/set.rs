//! `confman set`.

use std::ffi::OsString;
use std::io::{self, IsTerminal};
use std::path::PathBuf;

use clap::error::{ContextKind, ContextValue, ErrorKind};

use super::warnings::Warnings;
use super::{erase, nesting, not_found, warn_of_old_values};
use crate::cli::connection::WriteOptions;
use crate::cli::input::InputOptions;
use crate::cli::review::change::{self, ReviewOptions};
use crate::cli::review::staged;
use crate::cli::{Failure, output};
use crate::client::{Client, Error};
use crate::plan::{Overridden, Typing, enclosing_keys, kind};
use crate::wire::{ChangeRequest, DraftRequest, Entry, FullEntry, Labels, NewValue, TxnOp, TxnRequest, ValueType};

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(in crate::cli) struct Set {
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
    /// Store the value encrypted. It is read from --file, from standard input, or from a prompt. An entry that is a secret
    /// remains one without this option.
    #[arg(long)]
    secret: bool,
    /// The type of the value. A value that does not parse as its type is refused [default: the type of the entry, also
    /// an inherited one, if the value parses as it, otherwise string].
    #[arg(long = "type", value_name = "TYPE", value_enum)]
    value_type: Option<ValueType>,
    /// Set a label. Can be repeated. The entry then has only these labels; without this option it keeps those it has.
    #[arg(long = "label", value_name = "NAME:VALUE")]
    labels: Vec<String>,
    /// Remove all labels.
    #[arg(long, conflicts_with = "labels")]
    no_labels: bool,
    #[command(flatten)]
    review: ReviewOptions,
    #[command(flatten)]
    options: WriteOptions,
}

const EXAMPLES: &str = "\
Where a policy requires stages, the command rolls the value out, and ends when it is published.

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
                Ok((rpassword::prompt_password("Secret value: ").map_err(|error| cannot("the secret", error))?, false))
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
    labels: Option<Labels>,
}

impl Input {
    fn read(arguments: &Set) -> Result<Input, Failure> {
        let (text, is_piped) = arguments.value()?;
        if arguments.secret && text.is_empty() {
            return Err(Failure::invalid("the secret is empty: nothing was written"));
        }
        if arguments.secret && text.ends_with('\n') && text.lines().count() == 1 {
            output::note(
                "the secret ends with a line break, which is stored too: use printf instead of echo to avoid that",
            );
        }
        let labels = arguments.labels.iter().map(|label| parse_label(label)).collect::<Result<Labels, Failure>>()?;
        let labels = (arguments.no_labels || !labels.is_empty()).then_some(labels);
        Ok(Input { text, is_piped, labels })
    }

    fn text_as(&self, value_type: ValueType) -> &str {
        match value_type {
            // The output of another command ends with a line break.
            ValueType::Number | ValueType::Boolean if self.is_piped => self.text.trim(),
            _ => &self.text,
        }
    }
}

/// A write that is ready to be sent.
struct Prepared<'a> {
    arguments: &'a Set,
    new: NewValue,
    lost_type: Option<ValueType>,
    /// Whether the newest value in the history of the entry is plain.
    was_plain: bool,
    warnings: Warnings,
}

impl<'a> Prepared<'a> {
    /// The type comes from a read that must succeed. The warnings may time out.
    async fn read(client: &Client, arguments: &'a Set, input: &Input) -> Result<Prepared<'a>, Failure> {
        let Set { namespace, key, secret, value_type, .. } = arguments;
        let is_needed = value_type.is_none() || *secret || key.contains(['.', ':', '_', '[']);
        let effective = if is_needed { client.effective().masked().get(namespace, key).await? } else { None };
        let own = effective.as_ref().filter(|entry| entry.from.is_none());
        let typing = match *value_type {
            Some(value_type) => Typing { value_type, lost: None },
            None => {
                let old = overridden(client, arguments, effective.as_ref()).await?;
                Typing::over(old, *secret, |old| input.text_as(old))
            }
        };
        let labels = nesting::labels_to_send(key, input.labels.clone(), effective.as_ref());
        let new = NewValue {
            value: input.text_as(typing.value_type).to_owned(),
            value_type: typing.value_type,
            labels,
            secret: secret.then_some(true),
        };
        let was_plain = match own {
            Some(own) => !own.secret,
            None => *secret && was_deleted_as_plain(client, namespace, key).await == Some(true),
        };
        let mut warnings = Warnings::of(client, &[operation(arguments, &new)]).await.without(kind::OLD_VALUES);
        if typing.lost.is_some() {
            warnings = warnings.without(kind::TYPE_CHANGE);
        }
        Ok(Prepared { arguments, new, lost_type: typing.lost, was_plain, warnings })
    }

    fn print_warnings(&self) {
        self.warnings.print();
        if self.warnings.has_credential() {
            let Set { namespace, key, .. } = self.arguments;
            let erase = erase::command_line(namespace, key);
            output::note(&format!("use --secret to store a value encrypted. Then `{erase}` removes the plain one"));
        }
    }

    /// Says what the write has done to the entry, besides its value.
    fn print_effects(&self) {
        let Set { namespace, key, secret, review, .. } = self.arguments;
        if let Some(lost) = self.lost_type.map(ValueType::as_str) {
            let change = match review.propose {
                Some(_) => "the draft changes the type".to_owned(),
                None => format!("the type changed from {lost}"),
            };
            let remedy = format!("If that is a mistake, set a valid value with --type {lost}");
            output::note(&format!("{change} to string, because the value does not parse as {lost}. {remedy}"));
        }
        if *secret && self.was_plain {
            warn_of_old_values(&format!("{namespace}/{key}"));
        }
    }
}

pub(in crate::cli) fn run(arguments: &Set) -> Result<(), Failure> {
    let Set { namespace, key, review, options, .. } = arguments;
    let format = options.format()?;
    let input = Input::read(arguments)?;
    if let Some(reason) = &review.propose {
        let draft = options.run(async |client| propose(&client, arguments, &input, reason).await)?;
        return change::print_created(format, &draft);
    }
    let (prepared, written) = options.run(async |client| {
        let prepared = Prepared::read(&client, arguments, &input).await?;
        let writer = review.writer(client);
        let written = writer.put_entry(namespace, key, &prepared.new).await;
        Ok((prepared, staged::unless_required(written)?))
    })?;
    prepared.print_warnings();
    let verb = |is_new| if is_new { "created" } else { "updated" };
    let (did, mut entry) = match written {
        Some(written) => (verb(written.created), written.now),
        None => {
            let written = staged::run_op(options, operation(arguments, &prepared.new))?;
            let entry = written.entry(options).ok_or_else(|| not_found(namespace, key))?;
            (if written.is_unchanged() { "unchanged" } else { verb(entry.version == 1) }, entry)
        }
    };
    prepared.print_effects();
    if entry.secret == Some(true) {
        entry.value = None;
    }
    let FullEntry { version, revision, .. } = &entry;
    output::print_result(format, &entry, &format!("{did} {namespace}/{key}: version {version}, revision {revision}\n"))
}

/// Adds a tip to the usage error of `confman set web PORT=80`.
pub(in crate::cli) fn with_tip(mut error: clap::Error, arguments: &[OsString]) -> clap::Error {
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
    let prepared = Prepared::read(client, arguments, input).await?;
    // A draft may have old values with duplicate keys, but this value is new.
    if let Err(error) = prepared.new.value_type.check_new(&prepared.new.value) {
        let why = if arguments.secret { "the secret does not parse as its type".to_owned() } else { error.to_string() };
        return Err(Failure::refused(why));
    }
    let empty = arguments.review.draft(reason, TxnRequest { compare: Vec::new(), ops: Vec::new() })?;
    let created =
        client.create_change(DraftRequest { ops: vec![operation(arguments, &prepared.new)], ..empty }).await?;
    prepared.print_warnings();
    prepared.print_effects();
    Ok(change::summary(created))
}

fn operation(arguments: &Set, new: &NewValue) -> TxnOp {
    TxnOp::set(arguments.namespace.clone(), arguments.key.clone(), new.clone())
}

/// What the value takes the place of. `effective` is the entry with its key.
async fn overridden(client: &Client, arguments: &Set, effective: Option<&Entry>) -> Result<Option<Overridden>, Error> {
    let Set { namespace, key, .. } = arguments;
    if let Some(entry) = effective {
        return Ok(Overridden::by(key, entry));
    }
    for outer in enclosing_keys(key) {
        if let Some(entry) = client.effective().masked().get(namespace, outer).await? {
            return Ok(Overridden::by(key, &entry));
        }
    }
    Ok(None)
}

async fn was_deleted_as_plain(client: &Client, namespace: &str, key: &str) -> Option<bool> {
    let newest = client.masked().revisions(namespace, key).ok()?.next_page().await.ok()??;
    Some(newest.items.iter().find(|item| !item.deleted)?.secret.is_none())
}

fn parse_label(text: &str) -> Result<(String, String), Failure> {
    let (name, value) = text
        .split_once(':')
        .ok_or_else(|| Failure::invalid(format!("invalid label {text:?}: use name:value, like env:prod")))?;
    Ok((name.to_owned(), value.to_owned()))
}
