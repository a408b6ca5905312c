"""What Schemathesis cannot know of the contract: the only ways for it to be wrong about an answer, each with its reason.

Whatever is here is as narrow as it can be said: by what was sent, and by the kind of problem that came back.
"""

import json
import re
import urllib.parse

import schemathesis
from hypothesis import strategies
from schemathesis.core.failures import AcceptedNegativeData, ServerError
from schemathesis.openapi.checks import RejectedPositiveData

# The form of version tokens. The document has a name for it and no pattern, since clients are not to look into them.
VERSION = r"^(0|[1-9][0-9]{0,17}):(0|[1-9][0-9]{0,17})$"

# Answers to well-formed requests that depend on what there is, by the kind of problem.
DEPENDS_ON_STATE = {
    "precondition-failed": "ETags and revisions are drawn at random: hardly ever those of now",
    "idempotency-mismatch": "the same idempotency key is drawn for two requests",
    "invalid-cursor": "a cursor is opaque and signed: none can be made up",
    "change-required": "a policy with approvals was set a moment before",
    "rollout-required": "a policy with required stages was set a moment before",
    "schema-violation": "a schema was set a moment before, or is set over values that it refuses",
    "hook-not-allowed": "no receiver is allowed here: a URL that is drawn at random must never be called",
    "compacted": "a moment is drawn from before what is kept",
}

# The same, where the server says that it cannot answer in time.
WAITS = {
    "version-not-reached": "a version or a time is drawn that has not come yet",
    "no-leader": "a quorum is given less time than it needs; or there is none, which is how changes of members are tried",
}

schemathesis.openapi.format("version-token", strategies.from_regex(VERSION, fullmatch=True))
schemathesis.openapi.format("etags", strategies.from_regex(r'\*|(W/)?"[!#-~]{1,9}"(, "[!#-~]{1,9}")?', fullmatch=True))


@schemathesis.hook
def before_load_schema(context, raw_schema):
    put_pattern(raw_schema)
    # Values of headers are drawn from letters and digits alone, but for those of a format.
    operations = [operation for path in raw_schema["paths"].values() for operation in path.values()]
    for parameter in [parameter for operation in operations for parameter in operation["parameters"]]:
        if parameter["name"] in ("If-Match", "If-None-Match"):
            parameter["schema"]["format"] = "etags"


def put_pattern(node):
    """Gives the form of version tokens its pattern, wherever it is named, so that other text is known to be bad."""
    if isinstance(node, dict):
        if node.get("format") == "version-token":
            node["pattern"] = VERSION
        for child in node.values():
            put_pattern(child)
    elif isinstance(node, list):
        for child in node:
            put_pattern(child)


@schemathesis.hook
def before_call(context, case, kwargs):
    """A poll for changes waits for minutes where it may, and nothing need come: it is to wait a moment."""
    if case.operation.path == "/api/v1/watch":
        query = case.query or {}
        if re.fullmatch("([0-9]+(ms|s|m|h))?", str(query.get("wait", ""))):
            case.query = {**query, "wait": "20ms"}


@schemathesis.hook
def filter_failure(context, failure, case, response):
    """Whether a failure counts."""
    # A link can fill a parameter from a response. An empty one makes the path of another operation, or of none.
    if any(value in (None, "", ".", "..") for value in (case.path_parameters or {}).values()):
        return False
    kind = kind_of(response)
    # A parameter that is too long can make the whole request too long, and that refuses it just as well.
    if isinstance(failure, AcceptedNegativeData):
        return response.status_code != 431
    # An answer to HEAD has no body that would say which problem it is. The same GET is judged by that.
    is_head = case.method == "HEAD"
    if isinstance(failure, ServerError):
        return response.status_code != 503 if is_head else kind not in WAITS
    if isinstance(failure, RejectedPositiveData):
        return not is_head and kind not in DEPENDS_ON_STATE and not any(rule(Sent(case, response), kind) for rule in RULES)
    return True


def kind_of(response):
    """The last part of a problem's type."""
    try:
        return json.loads(response.content)["type"].rsplit("/", 1)[-1]
    except (ValueError, KeyError, TypeError, AttributeError):
        return None


class Sent:
    """A request, as it went out."""

    def __init__(self, case, response):
        url = urllib.parse.urlsplit(response.request.url)
        self.query = dict(urllib.parse.parse_qsl(url.query, keep_blank_values=True))
        self.path = url.path
        self.headers = response.request.headers
        self.body = case.body
        self.answer = response.content


def says_two_things(sent, kind):
    """A header and the parameter in its place exclude each other where they differ: OpenAPI has no way to say so."""
    both = [("X-Confman-Consistency", "consistency"), ("X-Confman-Min-Version", "minVersion")]
    return kind == "invalid-request" and any(
        header in sent.headers and parameter in sent.query and sent.headers[header] != sent.query[parameter]
        for header, parameter in both
    )


def reads_no_write(sent, kind):
    """`read-your-writes` needs the version of a write: one parameter that needs another cannot be said either."""
    mode = sent.headers.get("X-Confman-Consistency", sent.query.get("consistency"))
    has_version = "X-Confman-Min-Version" in sent.headers or "minVersion" in sent.query
    return kind == "invalid-request" and mode == "read-your-writes" and not has_version


def requires_absent_stages(sent, kind):
    """The options of stages need stages, in the request or in the policy that it replaces."""
    return kind == "invalid-request" and b"the policy has no stages" in sent.answer


def pages_a_file(sent, kind):
    """`format` gives a whole file, and takes nothing that is about pages."""
    return kind == "invalid-request" and "format" in sent.query and {"limit", "cursor", "fields"} & sent.query.keys()


def shapes_no_such_file(sent, kind):
    """`nested`, `indexed` and `separator` each go with some formats only."""
    is_shaped = "true" in (sent.query.get("nested"), sent.query.get("indexed")) or "separator" in sent.query
    return kind == "invalid-request" and is_shaped


def has_no_such_key(sent, kind):
    """A schema counts characters and not bytes, and its patterns cannot name the characters beyond U+FFFF."""
    is_wide = not (urllib.parse.unquote(sent.path) + json.dumps([sent.query, sent.body], ensure_ascii=False, default=str)).isascii()
    return kind == "invalid-request" and is_wide and re.search(rb"a key has 1 to 512 bytes|U\+[0-9A-F]{5,6} in a key", sent.answer)


def is_no_such_value(sent, kind):
    """A value is text that must parse as the type beside it, and must be sayable in a file: no pattern is a grammar."""
    if "format" in sent.query or sent.query.get("resolve") == "true":
        return kind == "invalid-value"
    ops = sent.body.get("ops", [{"set": sent.body}]) if isinstance(sent.body, dict) else []
    return kind == "invalid-value" and any(op.get("set", {}).get("type", "string") != "string" for op in ops)


def names_a_key_twice(sent, kind):
    """A transaction names each entry once: `uniqueItems` cannot look at two members alone."""
    if kind != "invalid-request" or not isinstance(sent.body, dict) or "ops" not in sent.body:
        return False
    changed = [tuple(sorted(names(part).items())) for op in sent.body["ops"] for part in op.values()]
    changed += [tuple(sorted(names(part).items())) for part in sent.body.get("restore", [])]
    compared = [tuple(sorted(names(part).items())) for part in sent.body.get("compare", [])]
    return len(set(changed)) < len(changed) or len(set(compared)) < len(compared)


def has_expired(sent, kind):
    """An API key is created with an end in the future: a schema does not know what time it is."""
    return kind == "invalid-request" and isinstance(sent.body, dict) and "expiresAt" in sent.body


def is_no_such_group(sent, kind):
    """A split takes something, by valid names and ascending ranges. A group has three or five voters, never four."""
    if kind != "invalid-request" or not isinstance(sent.body, dict):
        return False
    if sent.path != "/api/v1/groups":
        return len(sent.body.get("voters", [])) == 4
    take, slots = sent.body.get("take", []), sent.body.get("slots")
    return (not take and slots is None) or "" in take or (slots is not None and not slots.isdigit())


def is_no_such_policy_or_hook(sent, kind):
    """A schema, a key pattern, a URL and a pattern of actions each have a grammar, and the API says what is wrong."""
    has_grammar = re.match("/api/v1/(policies|hooks)/", sent.path) and isinstance(sent.body, dict)
    return kind == "invalid-request" and has_grammar and ("url" in sent.body or sent.body.get("schemas"))


def has_no_such_time(sent, kind):
    """A change has no time before 1970 and no duration of 0, or beyond what a clock can count."""
    body = sent.body if isinstance(sent.body, dict) else {}
    return kind == "invalid-request" and (body.get("publishAt") or body.get("confirmWithin"))


def lacks_its_partner(sent, kind):
    """A diff needs `from` or `against`, an effective watch `namespace`, and a value alone or a file its secrets."""
    is_diff = sent.path.startswith("/api/v1/diff/") and not {"from", "against"} & sent.query.keys()
    is_watch = sent.path == "/api/v1/watch" and sent.query.get("effective") == "true" and "namespace" not in sent.query
    is_masked = sent.query.get("reveal") == "false" and "format" in sent.query
    return kind == "invalid-request" and (is_diff or is_watch or is_masked)


def has_no_such_namespaces(sent, kind):
    """Parents and rights to secrets are valid names. Without parents, a namespace needs its description and owner."""
    if kind != "invalid-request" or not isinstance(sent.body, dict):
        return False
    is_incomplete = "parents" not in sent.body and not {"description", "owner"} <= sent.body.keys()
    is_namespace = sent.path.startswith("/api/v1/namespaces/")
    return sent.body.get("secrets") or sent.body.get("parents") or (is_namespace and is_incomplete)


def asks_for_no_plan(sent, kind):
    """A plan has one wish, and a file one content: which members exclude each other is said in words."""
    if kind != "invalid-request" or sent.path != "/api/v1/plans" or not isinstance(sent.body, dict):
        return False
    body, file = sent.body, sent.body.get("file")
    if len(body.keys() - {"namespace"}) != 1:
        return True
    if file is not None:
        return "text" not in file or bool({"base64", "format"} & file.keys())
    # A moment and the name of a namespace have a grammar.
    return "namespace" not in body or "edits" not in body


def names(part):
    return {member: part.get(member) for member in ("namespace", "key")}


RULES = [says_two_things, reads_no_write, pages_a_file, is_no_such_value, names_a_key_twice, has_expired,
         is_no_such_group, is_no_such_policy_or_hook, has_no_such_time, lacks_its_partner, has_no_such_namespaces,
         asks_for_no_plan, shapes_no_such_file, has_no_such_key, requires_absent_stages]
