"""Importing a module registers its scenarios."""

from . import (
    applications,
    caches,
    connections,
    deployments,
    faults,
    files,
    fleets,
    go,
    guides,
    java,
    layers,
    lifetime,
    outcomes,
    rollouts,
    services,
    values,
)

__all__ = [
    "applications",
    "caches",
    "connections",
    "deployments",
    "faults",
    "files",
    "fleets",
    "go",
    "guides",
    "java",
    "layers",
    "lifetime",
    "outcomes",
    "rollouts",
    "services",
    "values",
]
