use serde::{Deserialize, Serialize};

#[cfg(feature = "node")]
use crate::base::limits::PAGE_ITEMS_MAX;

/// A page of entries, keys in byte order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "node", schemars(rename = "EntryList"))]
#[serde(rename_all = "camelCase")]
pub struct EntryList<T> {
    pub items: Vec<T>,
    /// The revision that all pages of one cursor show. Absent before the first write.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<String>,
    pub pagination: Pagination,
    /// The keys of the secrets that are left out, because the key may not read them. Absent if there are none.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub withheld: Vec<String>,
    /// The namespaces that an effective list inherits from, the strongest first. Absent unless there are several.
    #[cfg_attr(feature = "node", schemars(extend("examples" = [])))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ancestors: Vec<String>,
}

/// Where a page ends and how to get the next.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "node", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Pagination {
    /// The requested limit. A page ends earlier at 4 MiB.
    #[cfg_attr(feature = "node", schemars(range(min = 1, max = PAGE_ITEMS_MAX)))]
    pub limit: usize,
    /// Whether more items follow.
    pub has_more: bool,
    /// The `cursor` of the next page, on any node. Opaque. Absent on the last page.
    #[cfg_attr(feature = "node", schemars(extend("examples" = ["AYEIAQ5nW2QmFvK0"])))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}
