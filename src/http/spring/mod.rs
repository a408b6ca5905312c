//! The API of Spring Cloud Config.

use axum::response::IntoResponse;

use super::protocol::Protocol;

pub(super) static PROTOCOL: Protocol = Protocol {
    name: "spring",
    is_on: |interfaces| interfaces.spring,
    routes: &[],
    take_secret: |_| None,
    refuse: IntoResponse::into_response,
};
