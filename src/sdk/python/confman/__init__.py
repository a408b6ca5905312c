"""Live, typed configuration from a Confman cluster.

config = confman.live("shop/prod", parse=Settings.model_validate, cache="shop.cache")
config.get().pool.size
"""

from ._api import fixed, live, live_async, load, load_async
from ._errors import ConfmanError
from ._fixed import Fixed
from ._options import Options
from ._values import Snapshot
from ._view import Live, Status

__all__ = [
    "ConfmanError",
    "Fixed",
    "Live",
    "Options",
    "Snapshot",
    "Status",
    "fixed",
    "live",
    "live_async",
    "load",
    "load_async",
]
