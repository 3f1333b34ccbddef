//! Where Agones 1.62 and earlier have the methods for counters and lists.

pub type Beta = crate::Sdk;
