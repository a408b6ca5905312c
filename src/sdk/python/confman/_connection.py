"""Finds the cluster and the credentials, in the same order as the commands."""

import json
import os
import re
import ssl
import tomllib
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from ._errors import ConfmanError
from ._options import File, Options, variable
from ._trust import tls_context


@dataclass(repr=False)
class Target:
    addresses: str | Sequence[str]
    key: str | None = None
    tls: dict[str, str] = field(default_factory=dict)
    is_profile: bool = False


class Connection:
    def __init__(self, options: Options) -> None:
        target = choose(options)
        given = target.addresses.split(",") if isinstance(target.addresses, str) else target.addresses
        self.addresses = list(dict.fromkeys(base_url(address.strip()) for address in given))
        # The option `profile` names an identity too. `dev` replaces the cluster of the variables, with its credentials.
        names_cluster = any(variable(name) for name in ["ADDRESS", "DEV", "PROFILE"])
        skips = not options.get("address") and (names_cluster if options.get("dev") else options.get("profile"))

        def of_environment(name: str) -> str | None:
            return None if skips else variable(name)

        self._ca = absolute(options.get("ca") or of_environment("CA") or target.tls.get("ca") or variable("CA"))
        certificate = options.get("client_cert") or of_environment("CLIENT_CERT")
        private_key = None if certificate else target.tls.get("client_key")
        self._certificate = absolute(certificate or target.tls.get("client_cert"))
        self._private_key = absolute(options.get("client_key") or of_environment("CLIENT_KEY") or private_key)
        key, file = options.get("key"), options.get("key_file")
        # A node ignores the certificate of a request with a key. So a weaker key must not join a stronger certificate.
        if not key and not file and not options.get("client_cert"):
            key, file = of_environment("KEY"), of_environment("KEY_FILE")
        saved_key = None if certificate else target.key
        self._key_file = None if key else absolute(file)
        key = read_text(self._key_file) if self._key_file else key or saved_key
        if key is None and not self._certificate:
            advice = "set CONFMAN_KEY or CONFMAN_KEY_FILE, or run `confman login`"
            if target.is_profile:
                advice = (
                    "a profile of `confman login --sso` works only for the commands. "
                    "Set CONFMAN_ADDRESS, and set CONFMAN_KEY to an API key or to the output of `confman token`"
                )
            raise ConfmanError("invalid", f"no API key for {', '.join(self.addresses)}: {advice}")
        self.key = None if key is None else self._checked(key)
        self.tls = self._load_tls()

    def renew(self) -> None:
        """Reads the files again. One that is being replaced keeps its last content."""
        with suppress(ConfmanError, OSError):
            # A pipe cannot be read again.
            if self._key_file and self._key_file.is_file():
                self.key = self._checked(read_text(self._key_file))
            if self._ca or self._certificate:
                self.tls = self._load_tls()

    def _checked(self, key: str) -> str:
        # http.client would quote an invalid header.
        if not re.fullmatch(r"[ -~]+", key.strip()):
            where = f" in {self._key_file}" if self._key_file else ""
            raise ConfmanError("invalid", f"invalid API key{where}: expected one line of ASCII")
        return key.strip()

    def _load_tls(self) -> ssl.SSLContext | None:
        if not any(address.startswith("https:") for address in self.addresses):
            return None
        file = self._ca
        try:
            context = tls_context(read_text(file) if file else None)
            if file := self._certificate:
                # Without a password, OpenSSL would ask for one on the terminal.
                context.load_cert_chain(file, self._private_key, password="")
        except OSError as error:
            raise ConfmanError("invalid", f"cannot use {file}: {error}") from None
        return context


def choose(options: Options) -> Target:
    for address, dev, profile in [
        (options.get("address"), options.get("dev"), options.get("profile")),
        (variable("ADDRESS"), variable("DEV"), variable("PROFILE")),
    ]:
        if address:
            return Target(address)
        if dev:
            return of_dev(Path(dev))
        if profile:
            return of_profile(profile)
    return of_dev(Path("confman-data")) if os.path.exists("confman-data/dev.json") else of_profile(None)


def of_dev(folder: Path) -> Target:
    with suppress(LookupError, TypeError):
        dev, addresses = read_document(folder / "dev.json", json.loads), []
        for node in range(1, dev["nodes"] + 1):
            members = read_document(folder / f"node-{node}/node.toml", tomllib.loads)["members"]
            addresses += [member["url"] for member in members if member["id"] == node]
        authority = folder / "tls/authority.pem"
        if dev["format"] == 1 and addresses:
            return Target(addresses, dev["adminKey"], {"ca": str(authority)} if authority.exists() else {})
    raise ConfmanError("invalid", f"the `confman dev` cluster in {folder} has an unknown format")


def of_profile(name: str | None) -> Target:
    folder = os.environ.get("XDG_CONFIG_HOME", "")
    file = Path(folder if os.path.isabs(folder) else os.path.expanduser("~/.config"), "confman/profiles.toml")
    saved = read_document(file, tomllib.loads) if os.path.exists(file) else {}
    if profile := saved.get("profiles", {}).get(name or saved.get("current")):
        return Target(profile.get("addresses") or "", profile.get("key"), profile.get("tls", {}), is_profile=True)
    if name:
        raise ConfmanError("invalid", f"profile not found: {name}")
    return Target("http://127.0.0.1:7400")


def base_url(address: str) -> str:
    found = re.fullmatch(r"(https?://)?(\[[\da-fA-F:.]+\]|[\w.-]+)(?::(\d+))?/?", address, re.ASCII)
    if not found or not (found[1] or found[3]) or int(found[3] or 0) > 65535:
        shown = re.sub(r".*@", "...@", address)
        raise ConfmanError("invalid", f"invalid address {shown!r}: expected one like http://10.0.0.1:7400")
    return ("" if found[1] else "http://") + address.removesuffix("/")


def absolute(file: File | None) -> Path | None:
    """The application may change its working directory later."""
    return Path(file).absolute() if file else None


def read_text(file: Path) -> str:
    try:
        return file.read_text("utf-8-sig")
    except OSError as error:
        why = error.strerror
    except UnicodeDecodeError:
        # The error holds the content, which can be a key.
        why = "the file must be UTF-8"
    raise ConfmanError("invalid", f"cannot read {file}: {why}")


def read_document(file: Path, parse: Callable[[str], Any]) -> Any:
    # The error of a parser holds the text, and so the key.
    with suppress(ValueError):
        return parse(read_text(file))
    raise ConfmanError("invalid", f"cannot read {file}: invalid syntax")
