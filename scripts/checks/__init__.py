"""The parts of `make test` and `make test-all`, their builds, and their runner."""
