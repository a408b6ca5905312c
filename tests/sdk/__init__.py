"""One contract for all clients. src/docs/sdk-contract.md states it, and `scripts/sdk test` runs it."""
