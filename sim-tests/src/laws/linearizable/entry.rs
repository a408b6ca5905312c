use super::search::Specification;

/// An entry as a register that can be absent. It counts its writes since it was last created.
pub enum EntryRegister {}

/// The state of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum State {
    Absent,
    Present { value: Value, version: u64 },
}

/// The number of a value. All values that no read returned have the same number, because the search need not
/// distinguish them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Value(pub u32);

impl Value {
    pub const UNSHOWN: Value = Value(0);
    /// That of a rollback without a response.
    pub const ANY: Value = Value(u32::MAX);
}

/// An operation and its response. The response is `None` if the client received none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    /// `told` is the new version, and whether the entry was absent before.
    Set { value: Value, told: Option<Told> },
    /// `existed`: whether there was an entry to delete.
    Delete { existed: Option<bool> },
    /// A linearizable read that returned this state.
    Read(State),
}

/// The response to a set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Told {
    pub created: bool,
    pub version: u64,
}

impl Specification for EntryRegister {
    type State = State;
    type Operation = Operation;

    fn step(state: &State, operation: &Operation) -> Option<State> {
        let present = matches!(state, State::Present { .. });
        match *operation {
            Operation::Set { value, told } => {
                let version = match state {
                    State::Absent => 1,
                    State::Present { version, .. } => version + 1,
                };
                let right = told.is_none_or(|told| told == Told { created: !present, version });
                right.then_some(State::Present { value, version })
            }
            Operation::Delete { existed } => existed.is_none_or(|existed| existed == present).then_some(State::Absent),
            Operation::Read(shown) => {
                let any = |version| State::Present { value: Value::ANY, version };
                (shown == *state || matches!(shown, State::Present { version, .. } if any(version) == *state))
                    .then_some(shown)
            }
        }
    }
}
