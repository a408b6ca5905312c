//! Conditional requests (RFC 9110, section 13).
//!
//! According to the RFC, a weak ETag never matches in If-Match. Here it does, because compressing proxies make ETags
//! weak. The text of such an ETag still identifies one state.

use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use axum::response::Response;
use confman_core::base::LogId;
use confman_core::model::{Condition, Revisions};
use confman_core::wire::Slug;

use crate::http::endpoint::{Answer, Parameter, answer, in_header};
use crate::http::openapi::forms;
use crate::http::response::problem::Problem;
use crate::http::response::shape;

/// The conditional headers of reads with an ETag.
pub(crate) const OF_READS: &[Parameter] = &[
    IF_MATCH,
    in_header(
        "If-None-Match",
        || forms::etags("\"5:42\""),
        "ETags that the client has. If the current one is among them, or for `*`, the response is 304.",
    ),
];

/// The conditional headers of writes with an ETag.
pub(crate) const OF_WRITES: &[Parameter] = &[
    IF_MATCH,
    in_header(
        "If-None-Match",
        || forms::etags("*"),
        "`*`: if it exists, nothing is done and the response is 412. ETags: the same if the current one is among them.",
    ),
];

const IF_MATCH: Parameter = in_header(
    "If-Match",
    || forms::etags("\"5:42\""),
    "ETags, or `*` for any. If the current one is not among them, nothing is done and the response is 412.",
);

pub(crate) const NOT_MODIFIED: Answer = answer(304, "`If-None-Match` names the current ETag.", &[]);

/// The entity tags of one header.
#[derive(Debug, PartialEq, Eq)]
enum Tags<'a> {
    /// `*`
    Any,
    Of(Vec<Tag<'a>>),
}

/// The text between the quotes of an entity tag (RFC 9110, section 8.8.3).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Tag<'a>(&'a [u8]);

/// Returns the condition of a write, which is checked when the write is applied. ETags of formats other than JSON are
/// accepted too, because they contain the revision.
pub(crate) fn of_write(headers: &HeaderMap) -> Result<Condition, Problem> {
    let if_match = tags(headers, &header::IF_MATCH)?.map(revisions);
    let if_none_match = tags(headers, &header::IF_NONE_MATCH)?.map(revisions);
    Ok(Condition { if_match, if_none_match })
}

/// Responds to a read of something with this ETag. The conditions are evaluated in the order of RFC 9110, section
/// 13.2.2. `whole` creates the full response, and is called only if that is sent.
pub(crate) fn read(
    headers: &HeaderMap,
    etag: HeaderValue,
    version: Option<LogId>,
    whole: impl FnOnce() -> Response,
) -> Result<Response, Problem> {
    let (if_match, if_none_match) = (tags(headers, &header::IF_MATCH)?, tags(headers, &header::IF_NONE_MATCH)?);
    let current = single(etag.as_bytes()).expect("ETags of ours are well-formed");
    if if_match.is_some_and(|tags| !tags.has(current)) {
        let detail = "the resource has a different ETag: see the header, and read it without If-Match";
        return Err(Problem::new(Slug::PreconditionFailed, detail).version(version).header(header::ETAG, etag));
    }
    let mut response = if if_none_match.is_some_and(|tags| tags.has(current)) {
        shape::empty(StatusCode::NOT_MODIFIED, version)
    } else {
        whole()
    };
    response.headers_mut().insert(header::ETAG, etag);
    Ok(response)
}

/// Whether the client names this ETag. `*` does not show that it has the content.
pub(crate) fn is_known(headers: &HeaderMap, etag: &HeaderValue) -> Result<bool, Problem> {
    let Some(Tags::Of(known)) = tags(headers, &header::IF_NONE_MATCH)? else { return Ok(false) };
    Ok(single(etag.as_bytes()).is_some_and(|current| known.contains(&current)))
}

/// Whether the client names this ETag in exactly this form, weak or strong. The ETag must not contain a comma.
pub(crate) fn is_known_as(headers: &HeaderMap, etag: &HeaderValue) -> bool {
    let values = headers.get_all(header::IF_NONE_MATCH).iter();
    values.flat_map(|value| value.as_bytes().split(|byte| *byte == b',')).any(|tag| tag.trim_ascii() == etag.as_bytes())
}

/// The problem of a write whose condition did not hold. `current` is the current revision, or `None` if nothing
/// exists.
pub(crate) fn failed(current: Option<LogId>) -> Problem {
    let problem = match current {
        Some(current) => {
            let detail =
                format!("nothing was written: the current revision is {current}. Read it again before you write");
            Problem::new(Slug::PreconditionFailed, detail).header(header::ETAG, shape::etag(current))
        }
        None => Problem::new(Slug::PreconditionFailed, "nothing was written: it does not exist"),
    };
    problem.member("current", current.map(|current| current.to_string()))
}

impl Tags<'_> {
    /// Whether `current` is among these tags.
    fn has(&self, current: Tag<'_>) -> bool {
        match self {
            Tags::Any => true,
            Tags::Of(tags) => tags.contains(&current),
        }
    }
}

/// Returns the revisions in the tags. A tag without a revision matches nothing, so it is skipped.
fn revisions(tags: Tags<'_>) -> Revisions {
    match tags {
        Tags::Any => Revisions::Any,
        Tags::Of(tags) => Revisions::OneOf(tags.iter().filter_map(Tag::revision).collect()),
    }
}

impl Tag<'_> {
    /// The revision at the beginning of the tag. The name of a format may follow, after a character that is not part
    /// of revisions.
    fn revision(&self) -> Option<LogId> {
        let text = std::str::from_utf8(self.0).ok()?;
        let end = text.find(|c: char| !c.is_ascii_digit() && c != ':').unwrap_or(text.len());
        text[..end].parse().ok()
    }
}

fn tags<'a>(headers: &'a HeaderMap, name: &HeaderName) -> Result<Option<Tags<'a>>, Problem> {
    if !headers.contains_key(name) {
        return Ok(None);
    }
    let (mut any, mut tags) = (false, Vec::new());
    for value in headers.get_all(name) {
        let mut rest = after_commas(value.as_bytes());
        while !rest.is_empty() {
            let after = match (rest.strip_prefix(b"*"), tag(rest)) {
                (Some(after), _) if !any => {
                    any = true;
                    after
                }
                (None, Some((tag, after))) => {
                    tags.push(tag);
                    after
                }
                _ => return Err(malformed(name)),
            };
            rest = after_commas(after);
            // Tags must be separated by commas.
            if !rest.is_empty() && !after.trim_ascii_start().starts_with(b",") {
                return Err(malformed(name));
            }
        }
    }
    match (any, tags.is_empty()) {
        (true, true) => Ok(Some(Tags::Any)),
        (false, false) => Ok(Some(Tags::Of(tags))),
        _ => Err(malformed(name)),
    }
}

/// Skips the white space and commas at the beginning of `text`, because a list may have empty elements (RFC 9110,
/// section 5.6.1.2).
fn after_commas(text: &[u8]) -> &[u8] {
    let end = text.iter().position(|byte| !matches!(byte, b',' | b' ' | b'\t'));
    &text[end.unwrap_or(text.len())..]
}

/// Parses the tag at the beginning of `text`. Also returns the text after it.
fn tag(text: &[u8]) -> Option<(Tag<'_>, &[u8])> {
    let opaque = text.strip_prefix(b"W/").unwrap_or(text).strip_prefix(b"\"")?;
    let end = opaque.iter().position(|byte| *byte == b'"')?;
    let (opaque, after) = (&opaque[..end], &opaque[end + 1..]);
    let sane = opaque.iter().all(|byte| *byte == 0x21 || (0x23..=0x7e).contains(byte) || *byte >= 0x80);
    sane.then_some((Tag(opaque), after))
}

fn single(text: &[u8]) -> Option<Tag<'_>> {
    tag(text).filter(|(_, after)| after.is_empty()).map(|(tag, _)| tag)
}

fn malformed(name: &HeaderName) -> Problem {
    let name = if name == header::IF_MATCH { "If-Match" } else { "If-None-Match" };
    Problem::invalid(format!("{name} takes ETags as they came, with their quotes and commas between them, or * alone"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn given(name: HeaderName, values: &[&str]) -> HeaderMap {
        let mut headers = HeaderMap::new();
        for value in values {
            headers.append(name.clone(), HeaderValue::from_bytes(value.as_bytes()).expect("a header value"));
        }
        headers
    }

    #[test]
    fn a_write_names_revisions() {
        let of = |values: &[&str]| of_write(&given(header::IF_MATCH, values)).ok()?.if_match;
        let one_of = |revisions: &[(u64, u64)]| {
            Some(Revisions::OneOf(revisions.iter().map(|(term, index)| LogId::new(*term, *index)).collect()))
        };
        assert_eq!(of(&["*"]), Some(Revisions::Any));
        assert_eq!(of(&["\"5:42\""]), one_of(&[(5, 42)]));
        assert_eq!(of(&[" \"5:42\" ,\"5:43\"", "\"6:1\""]), one_of(&[(5, 42), (5, 43), (6, 1)]));
        assert_eq!(of(&["\"5:42\",, "]), one_of(&[(5, 42)]));
        // Tags of other formats, and tags that a compressing proxy has changed.
        for tag in ["\"5:42-env\"", "W/\"5:42\"", "\"5:42-gzip\"", "W/\"5:42--br\""] {
            assert_eq!(of(&[tag]), one_of(&[(5, 42)]), "{tag}");
        }
        assert_eq!(of(&["\"x\", \"\", \"a,b\", \"\u{e4}\", W/\"y\""]), one_of(&[]));
        let weakly = of_write(&given(header::IF_NONE_MATCH, &["W/\"5:42\""])).expect("well-formed");
        assert_eq!((weakly.if_match, weakly.if_none_match), (None, one_of(&[(5, 42)])));
        assert_eq!(of_write(&HeaderMap::new()).ok(), Some(Condition::default()));
    }

    #[test]
    fn what_is_no_tag_is_refused() {
        for bad in [
            "",
            ",",
            "5:42",
            "\"5:42",
            "5:42\"",
            "\"5:42\" \"5:43\"",
            "\"5:42\"x",
            "\"a b\"",
            "w/\"5:42\"",
            "W/5:42",
            "**",
            "*, *",
            "*, \"5:42\"",
            "\"5:42\", *",
        ] {
            for name in [header::IF_MATCH, header::IF_NONE_MATCH] {
                assert!(of_write(&given(name, &[bad])).is_err(), "{bad:?}");
            }
        }
    }
}
