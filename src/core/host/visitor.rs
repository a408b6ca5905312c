use std::sync::Arc;

use crate::base::WallTime;

/// The connection that a request came from. The server passes it to the handler, as an [`AnyVisitor`] in the extensions
/// of the request.
pub trait Visitor: Send + Sync {
    /// Announces a response without an end, which is useless once the client is gone. The request then ends with its
    /// connection, and also when the client closes only its sending side. Returns false, and changes nothing, if too
    /// many such requests are waiting already.
    fn stay(&self) -> bool;
}

/// The names in the certificate that the client of a request has proved to own, in the extensions of the request. The
/// server has verified the certificate.
#[derive(Clone)]
pub struct CertificateNames(pub Arc<[String]>);

/// The last moment at which that certificate is valid. A connection can last longer.
#[derive(Clone, Copy)]
pub struct CertificateExpiry(pub WallTime);

/// See [`Visitor`].
#[derive(Clone)]
pub struct AnyVisitor(pub Arc<dyn Visitor>);

/// An extension of a response that is sent in parts: the memory that the server reserves for it, in bytes.
#[derive(Clone, Copy, Debug)]
pub struct PartBytes(pub usize);
