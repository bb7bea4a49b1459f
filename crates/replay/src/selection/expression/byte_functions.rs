//! `contains`, `startsWith` and `endsWith` for bytes, which select a body that is not text.

use cel::common::types::{CelBool, CelBytes};
use cel::{DeclarationError, Env, add_member_overload};

fn contains(whole: &CelBytes<'_>, part: &CelBytes<'_>) -> CelBool {
    memchr::memmem::find(whole.inner(), part.inner()).is_some().into()
}

fn starts_with(whole: &CelBytes<'_>, part: &CelBytes<'_>) -> CelBool {
    whole.inner().starts_with(part.inner()).into()
}

fn ends_with(whole: &CelBytes<'_>, part: &CelBytes<'_>) -> CelBool {
    whole.inner().ends_with(part.inner()).into()
}

pub(super) fn add_to(env: &mut Env) -> Result<(), DeclarationError> {
    add_member_overload!(env, fn contains: (CelBytes, CelBytes) -> CelBool)?;
    add_member_overload!(env, fn starts_with: (CelBytes, CelBytes) -> CelBool)?;
    add_member_overload!(env, fn ends_with: (CelBytes, CelBytes) -> CelBool)
}
