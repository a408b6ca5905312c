//! The commands of the program. Only this crate joins a node with the real host.

#[path = "mod.rs"]
pub mod cli;

use confman_client::client;
use confman_core::{base, config, host, model, wire};
use confman_core::{error, info, warn};
use confman_plans::{formats, plan, schema};
use confman_real::real;
use confman_server::{inspect, node};
use confman_service::secrets;
