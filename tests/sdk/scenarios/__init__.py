"""Importing a module registers its scenarios."""

from . import (
    applications,
    caches,
    connections,
    faults,
    files,
    fleets,
    go,
    java,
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
    "go",
    "java",
    "layers",
    "lifetime",
    "outcomes",
    "rollouts",
    "values",
]
