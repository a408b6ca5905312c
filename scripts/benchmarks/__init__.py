"""What the benchmarks share: clusters, loads and counts."""
