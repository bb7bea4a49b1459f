//! Which names of a broker a namespace may use, where several namespaces share its user.
//!
//! The broker can't distinguish the tenants of one user, so the owner of the credentials grants names to each
//! namespace:
//!
//! ```text
//! shop=/shop:orders.+carts.,/shop-eu; billing=/billing
//! ```
//!
//! Each entry names a namespace and its vhosts. A vhost without prefixes is granted entirely; otherwise only names with
//! one of the prefixes are. The characters `% , ; : = +` and whitespace inside a name are percent-encoded. If one entry
//! is malformed, nothing is granted, because the valid rest may grant more than its author meant.
//!
//! Every derived name begins with a name from the spec, and grants always match by prefix. So a namespace that may use
//! the names of [`uses`] may also use every later generation, shard and exchange of the chain. A test verifies that.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use super::pipeline::Pipeline;

/// The characters of the grant syntax, which must be encoded inside names.
const SEPARATORS: &str = "%,;:=+";

/// Whether a comma-separated list names this namespace. Whitespace around the names is ignored; `*` matches all.
#[must_use]
pub fn lists_namespace(list: &str, namespace: &str) -> bool {
    list.split(',').map(str::trim).any(|listed| listed == "*" || listed == namespace)
}

/// The grants, by namespace and vhost.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Grants(BTreeMap<String, BTreeMap<String, GrantScope>>);

/// The scope of a grant on a vhost.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GrantScope {
    /// Every name.
    Whole,
    /// Names that begin with one of these non-empty prefixes.
    Prefixes(BTreeSet<String>),
}

impl GrantScope {
    /// Whether the scope covers a name. The comparison is bytewise.
    #[must_use]
    pub fn covers(&self, name: &str) -> bool {
        match self {
            Self::Whole => true,
            Self::Prefixes(prefixes) => prefixes.iter().any(|prefix| name.starts_with(prefix.as_str())),
        }
    }

    fn extend(&mut self, more: Self) {
        match (&mut *self, more) {
            (Self::Prefixes(prefixes), Self::Prefixes(more)) => prefixes.extend(more),
            (_, Self::Whole) => *self = Self::Whole,
            (Self::Whole, _) => {}
        }
    }
}

/// A syntax error in a string of grants.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Malformed {
    /// The entry's position, from 1. Its content is omitted, because it may belong to another tenant.
    pub entry: usize,
    /// What is wrong with it, and what to write instead.
    pub problem: &'static str,
}

impl fmt::Display for Malformed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "entry {} {}", self.entry, self.problem)
    }
}

impl std::error::Error for Malformed {}

impl Grants {
    /// Parses a string of grants; an empty string grants nothing.
    ///
    /// # Errors
    /// The first entry that is malformed.
    pub fn parse(text: &str) -> Result<Self, Malformed> {
        let mut grants = Self::default();
        let entries = text.split(';').map(str::trim).filter(|entry| !entry.is_empty());
        for (index, entry) in entries.enumerate() {
            let (namespace, vhosts) =
                read_entry(entry).map_err(|problem| Malformed { entry: index + 1, problem })?;
            let known = grants.0.entry(namespace).or_default();
            for (vhost, reach) in vhosts {
                match known.get_mut(&vhost) {
                    Some(before) => before.extend(reach),
                    None => drop(known.insert(vhost, reach)),
                }
            }
        }
        Ok(grants)
    }

    /// The scope of a namespace's grant on a vhost; `None` if there is no grant.
    #[must_use]
    pub fn reach(&self, namespace: &str, vhost: &str) -> Option<&GrantScope> {
        self.0.get(namespace)?.get(vhost)
    }

    /// The `uses` that are not granted to a namespace on a vhost; `None` if all are granted.
    #[must_use]
    pub fn missing(&self, namespace: &str, vhost: &str, uses: &[UsedName]) -> Option<Missing> {
        let Some(reach) = self.reach(namespace, vhost) else {
            return Some(Missing { vhost: true, uses: uses.to_vec() });
        };
        let uses: Vec<UsedName> = uses.iter().filter(|one| !reach.covers(&one.name)).cloned().collect();
        (!uses.is_empty()).then_some(Missing { vhost: false, uses })
    }
}

impl fmt::Display for Grants {
    /// The syntax of the annotation.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, (namespace, vhosts)) in self.0.iter().enumerate() {
            if index > 0 {
                f.write_str("; ")?;
            }
            write!(f, "{namespace}=")?;
            for (index, (vhost, reach)) in vhosts.iter().enumerate() {
                if index > 0 {
                    f.write_str(",")?;
                }
                f.write_str(&encode(vhost))?;
                if let GrantScope::Prefixes(prefixes) = reach {
                    let prefixes: Vec<String> = prefixes.iter().map(|prefix| encode(prefix)).collect();
                    write!(f, ":{}", prefixes.join("+"))?;
                }
            }
        }
        Ok(())
    }
}

/// A vhost, and the scope of a grant on it.
type GrantedVhost = (String, GrantScope);

fn read_entry(entry: &str) -> Result<(String, Vec<GrantedVhost>), &'static str> {
    let (namespace, vhosts) =
        entry.split_once('=').ok_or("names no vhost: write NAMESPACE=VHOST, or NAMESPACE=VHOST:PREFIX")?;
    let namespace = namespace.trim();
    let is_plain = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    if namespace.is_empty() || !namespace.bytes().all(is_plain) {
        return Err("does not begin with the name of one namespace: write NAMESPACE=VHOST");
    }
    let vhosts = vhosts.split(',').map(read_vhost).collect::<Result<_, _>>()?;
    Ok((namespace.to_owned(), vhosts))
}

fn read_vhost(text: &str) -> Result<GrantedVhost, &'static str> {
    let (vhost, prefixes) = match text.split_once(':') {
        Some((vhost, prefixes)) => (vhost, Some(prefixes)),
        None => (text, None),
    };
    let vhost = decode(vhost)?;
    let Some(prefixes) = prefixes else { return Ok((vhost, GrantScope::Whole)) };
    let prefixes = prefixes.split('+').map(decode).collect::<Result<_, _>>()?;
    Ok((vhost, GrantScope::Prefixes(prefixes)))
}

/// Decodes a percent-encoded name.
fn decode(text: &str) -> Result<String, &'static str> {
    const ENCODING: &str = "contains a % that is not an encoded byte: write % itself as %25";
    let text = text.trim();
    if text.is_empty() {
        return Err("contains an empty vhost or prefix: leave out the separator before it");
    }
    let mut bytes = Vec::with_capacity(text.len());
    let mut rest = text.bytes();
    while let Some(byte) = rest.next() {
        let decoded = match byte {
            b'%' => {
                let digit = |byte: Option<u8>| char::from(byte?).to_digit(16);
                let (Some(high), Some(low)) = (digit(rest.next()), digit(rest.next())) else {
                    return Err(ENCODING);
                };
                u8::try_from(high * 16 + low).map_err(|_| ENCODING)?
            }
            b'=' | b':' | b'+' | b',' | b';' => {
                return Err("contains a separator inside a name: write , ; : = + as %2C %3B %3A %3D %2B");
            }
            byte if byte.is_ascii_whitespace() || byte.is_ascii_control() => {
                return Err("contains a space inside a name: write it as %20");
            }
            byte => byte,
        };
        bytes.push(decoded);
    }
    String::from_utf8(bytes).map_err(|_| "contains encoded bytes that are not valid UTF-8: correct them")
}

/// Percent-encodes a name for a string of grants.
#[must_use]
pub fn encode(name: &str) -> String {
    let mut encoded = String::with_capacity(name.len());
    for character in name.chars() {
        if SEPARATORS.contains(character) || character.is_whitespace() || character.is_control() {
            let mut buffer = [0; 4];
            for byte in character.encode_utf8(&mut buffer).bytes() {
                encoded.push_str(&format!("%{byte:02X}"));
            }
        } else {
            encoded.push(character);
        }
    }
    encoded
}

/// A name that a resource uses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UsedName {
    /// The field of the specification that it comes from, without `spec`.
    pub field: String,
    /// `queue` or `exchange`.
    pub kind: &'static str,
    /// The name.
    pub name: String,
}

impl UsedName {
    /// A queue.
    #[must_use]
    pub fn queue(field: &str, name: &str) -> Self {
        Self { field: field.to_owned(), kind: "queue", name: name.to_owned() }
    }

    /// An exchange.
    #[must_use]
    pub fn exchange(field: &str, name: &str) -> Self {
        Self { field: field.to_owned(), kind: "exchange", name: name.to_owned() }
    }
}

impl fmt::Display for UsedName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {:?} ({})", self.kind, self.name, self.field)
    }
}

/// Every name that a pipeline declares, binds, matches by a policy, reads, publishes to or adopts. Derived names, which
/// begin with a listed name, are omitted. So is the owner exchange, which no pipeline may name.
#[must_use]
pub fn uses(pipeline: &Pipeline) -> Vec<UsedName> {
    let source = &pipeline.spec.source;
    let mut uses = vec![UsedName::queue("source.queue.name", &source.queue)];
    uses.extend(source.exchange.iter().map(|one| UsedName::exchange("source.exchange.name", &one.name)));
    let bound = source.bindings.iter().enumerate();
    uses.extend(bound.map(|(index, one)| {
        UsedName::exchange(&format!("source.bindings[{index}].exchange"), &one.exchange)
    }));
    let tiers = pipeline.tiers.iter();
    uses.extend(tiers.map(|tier| UsedName::queue("retry.naming.template", &tier.name)));
    uses.push(UsedName::queue("deadLetter.name", &pipeline.dlq));
    uses.extend(pipeline.additional_dlqs().map(|name| UsedName::queue("deadLetter.additionalQueues", &name)));
    uses
}

/// The grants that a namespace lacks on a vhost.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Missing {
    /// Whether the namespace has no grant on the vhost at all.
    pub vhost: bool,
    /// The names that are not granted.
    pub uses: Vec<UsedName>,
}

impl Missing {
    /// The narrowest entry that grants the missing names. It uses the names themselves as prefixes.
    #[must_use]
    pub fn remedy(&self, namespace: &str, vhost: &str) -> String {
        let names: BTreeSet<&str> = self.uses.iter().map(|one| one.name.as_str()).collect();
        let mut prefixes: Vec<&str> = Vec::new();
        // The names are sorted, so each follows the names that are its prefixes.
        for name in names {
            if !prefixes.last().is_some_and(|prefix| name.starts_with(prefix)) {
                prefixes.push(name);
            }
        }
        let prefixes: Vec<String> = prefixes.into_iter().map(encode).collect();
        match prefixes.is_empty() {
            true => format!("{namespace}={}", encode(vhost)),
            false => format!("{namespace}={}:{}", encode(vhost), prefixes.join("+")),
        }
    }
}

#[cfg(test)]
mod tests;
