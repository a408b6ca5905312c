"""Trusts the same authorities as the commands."""

import os
import re
import ssl
from contextlib import suppress
from pathlib import Path

CERTIFICATE = re.compile(r"-----BEGIN CERTIFICATE-----([\w+/=\s]+)-----END CERTIFICATE-----", re.ASCII)


def tls_context(authorities: str | None) -> ssl.SSLContext:
    """Trusts the certificates in a text, or else those of the system. Raises `OSError`."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    # An issuing authority counts without its root.
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    if authorities is not None:
        trust(context, authorities)
        return context
    file, folders = os.environ.get("SSL_CERT_FILE"), os.environ.get("SSL_CERT_DIR", "")
    if not file and not folders:
        context.load_default_certs()
    # OpenSSL would find only the files that are named after their hashes.
    files = [it for folder in folders.split(os.pathsep) if folder for it in Path(folder).glob("*")]
    for path in [*files, *([Path(file)] if file else [])]:
        with suppress(OSError):
            if path.is_file():
                trust(context, path.read_text("ascii", "ignore"))
    return context


def trust(context: ssl.SSLContext, text: str) -> None:
    bodies = ["\n".join(body.split()) for body in CERTIFICATE.findall(text)]
    if not bodies:
        raise OSError("no certificate")
    context.load_verify_locations(cadata="".join(f"{ssl.PEM_HEADER}\n{it}\n{ssl.PEM_FOOTER}\n" for it in bodies))
