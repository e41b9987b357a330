//! A placeholder for enum variants that no supported node sends.

use serde::{Deserialize, Serialize};

/// The content of a variant that only keeps its position. Postcard numbers variants, so removing one would change the
/// meaning of all later ones. This type has no values: such a variant cannot be created, and fails to decode.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Retired {}
