"""Importing a module registers its scenarios."""

from . import applications, caches, connections, faults, lifetime, rollouts, values

__all__ = ["applications", "caches", "connections", "faults", "lifetime", "rollouts", "values"]
