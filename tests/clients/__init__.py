"""The real clients of Spring and Consul against real nodes. `scripts/clients test` runs them."""
