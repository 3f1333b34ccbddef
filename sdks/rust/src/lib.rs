//! Game server SDK for Stadion and Agones. Start with [`Sdk::new`], inside a Tokio runtime.

pub mod alpha;
pub mod beta;
mod counts;
pub mod errors;
mod json;
mod model;
mod sdk;
mod transport;
mod watch;

pub use model::*;
pub use sdk::{Options, Sdk};
pub use watch::WatchStream;
