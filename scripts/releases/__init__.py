"""Runs a released program, to record its data and its rules."""
