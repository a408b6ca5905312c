"""The one error of this package."""

import traceback
from typing import Literal

Kind = Literal[
    "invalid", "unavailable", "refused", "unsupported", "not-found", "incomplete", "misfit", "cache", "callback"
]


class ConfmanError(Exception):
    """Why there are no values, or why they are not up to date. It never contains a secret.

    `kind` names the cause, and `key` the entry at fault, if that is known.
    """

    def __init__(self, kind: Kind, message: str, key: str | None = None) -> None:
        super().__init__(kind, message, key)
        self.kind: Kind = kind
        self.key = key

    def __str__(self) -> str:
        return str(self.args[1])


def foreign(kind: Kind, what: str, cause: BaseException, has_secrets: bool, key: str | None = None) -> ConfmanError:
    """Wraps an error of the application. Its text can quote any value, so secrets leave only its type and frames."""
    text = f"its text is hidden, because it may quote a secret{frames_of(cause)}" if has_secrets else str(cause)
    error = ConfmanError(kind, f"{what}: {type(cause).__name__}: {text}", key)
    error.__cause__ = None if has_secrets else cause
    return error


def frames_of(error: BaseException) -> str:
    """Text, because a traceback object would give an error tracker the local variables."""
    frames = traceback.walk_tb(error.__traceback__)
    return "".join(f'\n  File "{it.f_code.co_filename}", line {line}, in {it.f_code.co_name}' for it, line in frames)
