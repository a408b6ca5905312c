use std::collections::HashMap;
use std::hash::{BuildHasherDefault, DefaultHasher};

/// A map for lookups only: never iterate over it. Its hasher is the same in every process. The standard hasher would
/// draw its keys from the randomness of the run, and so change the run.
pub type Lookup<K, V> = HashMap<K, V, BuildHasherDefault<DefaultHasher>>;
