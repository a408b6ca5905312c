//! The types that are also values of options on the command line.

use clap::ValueEnum;
use clap::builder::PossibleValue;

use super::{ChangeState, HookFormat, ValueType};

impl ValueEnum for ChangeState {
    fn value_variants<'a>() -> &'a [ChangeState] {
        &ChangeState::ALL
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        Some(PossibleValue::new(self.as_str()))
    }
}

impl ValueEnum for ValueType {
    fn value_variants<'a>() -> &'a [ValueType] {
        &ValueType::ALL
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        Some(PossibleValue::new(self.as_str()))
    }
}

impl ValueEnum for HookFormat {
    fn value_variants<'a>() -> &'a [HookFormat] {
        &[HookFormat::Json, HookFormat::Slack]
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        Some(PossibleValue::new(self.as_str()))
    }
}

impl HookFormat {
    #[doc(hidden)]
    pub fn as_str(self) -> &'static str {
        match self {
            HookFormat::Json => "json",
            HookFormat::Slack => "slack",
        }
    }
}
