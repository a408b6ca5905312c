"""Builds the simulator with its planted bugs, and searches for them."""
