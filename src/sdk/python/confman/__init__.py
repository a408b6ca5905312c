"""Live, typed configuration from a Confman cluster.

config = confman.live("shop/prod", parse=Settings.model_validate, cache="shop.cache")
config.get().pool.size
"""

from ._api import live, live_async, load, load_async
from ._errors import ConfmanError
from ._live import Live, Status
from ._options import Options
from ._values import Snapshot

__all__ = ["ConfmanError", "Live", "Options", "Snapshot", "Status", "live", "live_async", "load", "load_async"]
