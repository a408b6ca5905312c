"""Importing a module registers its scenarios."""

from . import (
    applications,
    caches,
    connections,
    faults,
    files,
    fleets,
    layers,
    lifetime,
    outcomes,
    rollouts,
    values,
)

__all__ = [
    "applications",
    "caches",
    "connections",
    "faults",
    "files",
    "fleets",
    "layers",
    "lifetime",
    "outcomes",
    "rollouts",
    "values",
]
