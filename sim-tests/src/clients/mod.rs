//! The clients of a run. All their requests go through [`call`], which records them for the model.

mod application;
mod attempt;
mod auditor;
mod client;
mod library;
mod library_host;
mod looks;
mod operator;
mod planner;
mod reader;
mod regular;
mod reports;
mod routines;
mod scan;
mod sending;
mod serving;
mod transport;
mod watcher;

pub use application::{FATAL, Program, REFUSED};
pub use auditor::verify_audits;
pub use client::{Client, Team};
pub use library_host::{admin_client, instance_feed, status_client};
pub use operator::{Backup, Operator, RestorePlan};
pub use reader::IndexReader;
pub use regular::{Regular, outlives};
pub use reports::{check_reports, scrape};
pub use scan::Scan;
pub use sending::probe;
pub use transport::{Reply, call};
pub use watcher::Watcher;
