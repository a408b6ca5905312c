//! The check of a released content.

use crate::released::convert::Convert;
use crate::released::model::Content;
use crate::schema::{Budget, Schemas};

impl Schemas {
    pub fn check(&self, key: &str, content: &Content, budget: &mut Budget) -> Vec<(String, String)> {
        self.check_content(key, &content.converted(), budget)
    }
}
