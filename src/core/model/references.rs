//! References between the entries of a namespace: `${db.host}` in a string is the text of that entry, and `$${` is `${`.
//!
//! A text that has used a secret is a secret. `syntax` explains defaults, like that of `${db.port:5432}`.

pub mod syntax;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use self::syntax::{Reference, Separator};

/// The maximum size of a resolved value, and of all that one [`Resolver`] reads and makes.
const VALUE_BYTES_MAX: usize = 1 << 20;
const TOTAL_BYTES_MAX: usize = 32 << 20;
/// What a key counts besides its texts.
const KEY_OVERHEAD_BYTES: usize = 88;

/// An entry, as far as references depend on it.
pub struct Referent {
    pub text: String,
    /// Only a string has references.
    pub is_string: bool,
    pub is_secret: bool,
    /// Only a value that was written as plain text has defaults. It keeps them when its entry becomes a secret.
    pub has_defaults: bool,
}

pub enum Unresolved<E> {
    /// Says why, and names the key. It quotes no part of a secret.
    Broken(String),
    TooLarge,
    Unreadable(E),
}

/// Resolves each entry once. `find` returns the entry of a name, which may be no valid key.
pub struct Resolver<F, E> {
    find: F,
    known: BTreeMap<String, Known<E>>,
    bytes: usize,
}

/// What a resolver has learned about a name.
enum Known<E> {
    Missing,
    /// The entry waits for another one.
    Waiting,
    Resolved(Referent),
    /// `find` has failed for the entry, or for one that it needs.
    Unreadable(E),
}

/// An entry that is being resolved.
struct Open {
    key: String,
    stored: Referent,
    /// How many bytes of the stored text are resolved.
    read: usize,
    /// The positions of the braces that end the defaults around `read`, the innermost last.
    default_ends: Vec<usize>,
    resolved: Referent,
}

/// What a reference stands for. Positions count from its start.
enum Target<'a> {
    /// An entry that must be resolved first.
    Pending(Open),
    /// A resolved entry, and the position of the closing brace.
    Entry { key: &'a str, end: usize },
    /// A default is a secret if it replaces an empty secret.
    Default { start: usize, end: usize, is_secret: bool },
}

/// The result of looking for a key.
enum Lookup {
    Missing,
    Pending(Open),
    Resolved,
}

pub fn has_references(text: &str) -> bool {
    text.contains("${")
}

impl Referent {
    /// A secret that is not decrypted. It has no references, and does not count as empty.
    pub fn masked() -> Referent {
        Referent { text: "*".to_owned(), is_string: false, is_secret: true, has_defaults: false }
    }
}

impl Open {
    fn broken<E>(&self, why: &str) -> Unresolved<E> {
        Unresolved::Broken(format!("{:?} {why}", self.key))
    }

    fn lacks_end<E>(&self) -> Unresolved<E> {
        self.broken("has a ${ without an end. Write $${ for these two characters")
    }

    fn lacks_key<E>(&self, name: &str) -> Unresolved<E> {
        if self.stored.is_secret {
            return self.broken("is a secret, and refers to a key that does not exist");
        }
        self.broken(&format!("refers to {:?}, which does not exist", format!("{name:.512}")))
    }
}

impl<E: Clone, F: FnMut(&str) -> Result<Option<Referent>, E>> Resolver<F, E> {
    pub fn new(find: F) -> Resolver<F, E> {
        Resolver { find, known: BTreeMap::new(), bytes: 0 }
    }

    /// The entry with its references replaced.
    pub fn resolve(&mut self, key: &str, stored: Referent) -> Result<&Referent, Unresolved<E>> {
        let mut path = Vec::new();
        if !matches!(self.known.get(key), Some(Known::Resolved(_))) {
            path.push(self.open(key, stored));
        }
        while !path.is_empty() {
            if let Err(error) = self.step(&mut path) {
                self.abandon(path, &error);
                return Err(error);
            }
        }
        Ok(self.resolved(key))
    }

    fn resolved(&self, key: &str) -> &Referent {
        let Some(Known::Resolved(resolved)) = self.known.get(key) else { unreachable!("the caller has resolved it") };
        resolved
    }

    fn open(&mut self, key: &str, stored: Referent) -> Open {
        self.bytes += key.len() + stored.text.len() + KEY_OVERHEAD_BYTES;
        self.known.insert(key.to_owned(), Known::Waiting);
        let resolved = Referent { text: String::new(), ..stored };
        Open { key: key.to_owned(), stored, read: 0, default_ends: Vec::new(), resolved }
    }

    /// A list continues after an unreadable entry. Its other entries must not follow the same path again.
    fn abandon(&mut self, path: Vec<Open>, error: &Unresolved<E>) {
        for open in path {
            match error {
                Unresolved::Unreadable(why) => self.known.insert(open.key, Known::Unreadable(why.clone())),
                Unresolved::Broken(_) | Unresolved::TooLarge => self.known.remove(&open.key),
            };
        }
    }

    /// Advances the last entry of the path, or adds the entry that it needs first.
    fn step(&mut self, path: &mut Vec<Open>) -> Result<(), Unresolved<E>> {
        let open = path.last_mut().expect("the caller has checked it");
        if open.resolved.text.len() > VALUE_BYTES_MAX {
            return Err(open.broken("would have more than 1 MiB"));
        }
        if self.bytes > TOTAL_BYTES_MAX {
            return Err(Unresolved::TooLarge);
        }
        if open.read == open.stored.text.len() {
            let Open { key, resolved, .. } = path.pop().expect("it was just seen");
            self.known.insert(key, Known::Resolved(resolved));
        } else if let Some(needed) = self.advance(open)? {
            path.push(needed);
        }
        Ok(())
    }

    /// Passes the end of a default, a literal text or a reference. Returns the entry that a reference waits for.
    fn advance(&mut self, open: &mut Open) -> Result<Option<Open>, Unresolved<E>> {
        let limit = open.default_ends.last().copied().unwrap_or(open.stored.text.len());
        let rest = &open.stored.text[open.read..limit];
        if rest.is_empty() {
            open.default_ends.pop();
            open.read += "}".len();
        } else if !open.stored.is_string {
            open.resolved.text.push_str(rest);
            open.read = limit;
        } else if let Some(literal) = syntax::literal(rest) {
            open.resolved.text.push_str(literal.text);
            open.read += literal.stored_bytes;
        } else {
            match self.target(open, Reference(rest))? {
                Target::Pending(needed) => return Ok(Some(needed)),
                Target::Entry { key, end } => {
                    let source = self.resolved(key);
                    open.resolved.text.push_str(&source.text);
                    open.resolved.is_secret |= source.is_secret;
                    open.read += end + "}".len();
                    self.bytes += source.text.len();
                }
                Target::Default { start, end, is_secret } => {
                    open.resolved.is_secret |= is_secret;
                    open.default_ends.push(open.read + end);
                    open.read += start;
                    // A default is scanned once more for each one around it.
                    self.bytes += end;
                }
            }
        }
        Ok(None)
    }

    fn target<'a>(&mut self, open: &Open, reference: Reference<'a>) -> Result<Target<'a>, Unresolved<E>> {
        let name = reference.whole_name().ok_or_else(|| open.lacks_end())?;
        match self.look_up(open, name)? {
            Lookup::Pending(needed) => Ok(Target::Pending(needed)),
            Lookup::Resolved => Ok(Target::Entry { key: name, end: "${".len() + name.len() }),
            // A password may contain `${a:b}` by chance, and must not silently become another one.
            Lookup::Missing if !open.stored.has_defaults => Err(open.lacks_key(name)),
            Lookup::Missing => self.key_or_default(open, reference)?.ok_or_else(|| open.lacks_key(name)),
        }
    }

    /// The target of a reference whose whole text does not name a key. `None` if it has neither a key nor a default.
    fn key_or_default<'a>(
        &mut self,
        open: &Open,
        reference: Reference<'a>,
    ) -> Result<Option<Target<'a>>, Unresolved<E>> {
        let Some(fallback) = reference.fallback() else { return Ok(None) };
        let end = reference.end().ok_or_else(|| open.lacks_end())?;
        // `${Db:Port:-1}` never means the key `Db`.
        let splits = reference.splits().filter(|split| split.key.len() >= fallback.key.len());
        // In `PORT=${PORT:-8080}`, the author does not mean the entry itself.
        for split in splits.rev().filter(|split| split.key != open.key) {
            let source = match self.look_up(open, split.key)? {
                Lookup::Missing => continue,
                Lookup::Pending(needed) => return Ok(Some(Target::Pending(needed))),
                Lookup::Resolved => self.resolved(split.key),
            };
            if source.text.is_empty() && split.separator == Separator::IfEmpty {
                return Ok(Some(Target::Default { start: split.default_start(), end, is_secret: source.is_secret }));
            }
            return Ok(Some(Target::Entry { key: split.key, end }));
        }
        let has_default = fallback.separator != Separator::Required;
        Ok(has_default.then_some(Target::Default { start: fallback.default_start(), end, is_secret: false }))
    }

    fn look_up(&mut self, open: &Open, name: &str) -> Result<Lookup, Unresolved<E>> {
        if name.len() > syntax::KEY_BYTES_MAX {
            return Ok(Lookup::Missing);
        }
        match self.known.get(name) {
            Some(Known::Resolved(_)) => return Ok(Lookup::Resolved),
            Some(Known::Waiting) => return Err(open.broken(&format!("refers to {name:?} in a cycle"))),
            Some(Known::Unreadable(why)) => return Err(Unresolved::Unreadable(why.clone())),
            Some(Known::Missing) => {}
            None => {
                if let Some(source) = (self.find)(name).map_err(Unresolved::Unreadable)? {
                    return Ok(Lookup::Pending(self.open(name, source)));
                }
                self.known.insert(name.to_owned(), Known::Missing);
                self.bytes += KEY_OVERHEAD_BYTES;
            }
        }
        self.bytes += name.len();
        Ok(Lookup::Missing)
    }
}
