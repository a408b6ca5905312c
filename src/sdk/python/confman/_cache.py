"""The cache, in the format of `confman run --cache`."""

import hashlib
import json
import os
import re
import tempfile
import time
from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path

from ._errors import ConfmanError
from ._options import Selection
from ._protocol import Update

# The checksum covers the exact text of the content.
ENVELOPE = re.compile(rb'\{"format":1,"sha256":"(\w+)","content":(.*)\}\s*', re.DOTALL)


@dataclass
class Cache:
    file: Path
    addresses: list[str]
    selection: Selection
    keeps_secrets: bool

    def read(self) -> tuple[Update, int] | str:
        """The entries and their age in seconds, or why they cannot be used."""
        try:
            self._check_regular()
            found = ENVELOPE.fullmatch(self.file.read_bytes())
        except OSError as error:
            return str(error)
        with suppress(ValueError, LookupError, TypeError):
            if found and hashlib.sha256(found[2]).hexdigest().encode() == found[1]:
                content = json.loads(found[2])
                if set(content["addresses"]).isdisjoint(self.addresses):
                    return f"it is of another cluster: {', '.join(content['addresses'])}"
                if Selection(**content["selection"]) != self.selection:
                    return f"it is of another selection: {json.dumps(content['selection'])}"
                if content["withheld"]:
                    return f"it lacks the secrets {', '.join(content['withheld'])}"
                update = Update(content["entries"], content.get("provenance", {}).get("revision", ""), source="cache")
                update.ancestors = content.get("ancestors", [])
                return update, max(0, int(time.time() - content["writtenAt"] / 1000))
        return "it is damaged"

    def write(self, update: Update) -> ConfmanError | None:
        """Returns a warning if the cache will not help in an outage."""
        withheld = {entry["key"] for entry in update.entries if entry.get("secret") and not self.keeps_secrets}
        content = {
            "addresses": self.addresses,
            "selection": asdict(self.selection),
            "writtenAt": int(time.time() * 1000),
            "provenance": {"revision": update.revision},
            "entries": [entry for entry in update.entries if entry["key"] not in withheld],
            "ancestors": update.ancestors,
            "withheld": sorted(withheld),
        }
        text = json.dumps(content, separators=(",", ":")).encode()
        try:
            self._replace(
                b'{"format":1,"sha256":"%b","content":%b}' % (hashlib.sha256(text).hexdigest().encode(), text)
            )
        except OSError as error:
            return ConfmanError("cache", f"the cache cannot be written: {self.file}: {error.strerror or error}")
        names = ", ".join(sorted(withheld))
        why = f"the cache cannot be used in an outage, because it leaves out the secrets {names}. Set cache_secrets"
        return ConfmanError("cache", why) if withheld else None

    def _replace(self, data: bytes) -> None:
        self._check_regular()
        descriptor, temporary = tempfile.mkstemp(".tmp", f".{self.file.name}.", self.file.parent)
        try:
            # A child would inherit a buffer, and write it again.
            with open(descriptor, "wb", buffering=0) as file:
                while data:
                    data = data[file.write(data) :]
                os.fsync(descriptor)
            os.replace(temporary, self.file)
        finally:
            Path(temporary).unlink(missing_ok=True)

    def _check_regular(self) -> None:
        """Reading a pipe would block, and a device or a link must not be replaced."""
        if self.file.is_symlink() or (self.file.exists() and not self.file.is_file()):
            raise OSError("not a regular file")
