//! The extensions of a certificate that decide what it is good for (RFC 5280, section 4.2).

use std::collections::BTreeSet;
use std::fmt;
use std::net::IpAddr;

use super::asn1::{BOOLEAN, Element, INTEGER};
use super::certificate::{Name, text};

/// The policy that stands for all others.
pub(in crate::client) const ANY_POLICY: &str = "2.5.29.32.0";
/// `serverAuth`, `anyExtendedKeyUsage`, and the two ids of Server Gated Cryptography that Java takes for `serverAuth`.
const SERVER_PURPOSES: [&str; 4] =
    ["1.3.6.1.5.5.7.3.1", "2.5.29.37.0", "1.3.6.1.4.1.311.10.3.3", "2.16.840.1.113730.4.1"];
/// Bits in the first byte of a key usage.
const DIGITAL_SIGNATURE: u8 = 0x80;
const CERTIFICATE_SIGNING: u8 = 0x04;
/// The bit of a server in a Netscape certificate type.
const NETSCAPE_SERVER: u8 = 0x40;
/// The tags of the forms of a [`GeneralName`].
const EMAIL: u8 = 0x81;
const DNS: u8 = 0x82;
const DIRECTORY: u8 = 0xa4;
const ADDRESS: u8 = 0x87;

#[derive(Debug, Default)]
pub(in crate::client) struct Extensions {
    /// The subject alternative names.
    pub(in crate::client) names: Vec<GeneralName>,
    /// For a certificate authority, the number of authorities that may follow it in a chain.
    pub(in crate::client) authority: Option<u32>,
    /// The first byte of the key usage, if the certificate has one.
    key_usage: Option<u8>,
    /// The extended key usages, if the certificate limits them.
    purposes: Option<Vec<String>>,
    netscape_type: Option<u8>,
    /// The name constraints of an authority. They bind even if they are not marked critical.
    pub(in crate::client) permitted: Vec<GeneralName>,
    pub(in crate::client) excluded: Vec<GeneralName>,
    pub(in crate::client) policies: Policies,
    /// The id of a critical extension that is unknown, or of a policy extension that is malformed.
    pub(in crate::client) unevaluated: Option<String>,
}

/// The four policy extensions. Each count is the number of certificates that may follow before its rule applies.
#[derive(Debug, Default)]
pub(in crate::client) struct Policies {
    pub(in crate::client) ids: Vec<String>,
    /// Whether the list is critical, and a policy other than [`ANY_POLICY`] has a notice or a link for people to read.
    pub(in crate::client) has_critical_qualifier: bool,
    /// Pairs of the issuer's policy and the subject's policy that counts as the same.
    pub(in crate::client) mappings: Vec<(String, String)>,
    pub(in crate::client) require_explicit: Option<u32>,
    pub(in crate::client) inhibit_mapping: Option<u32>,
    pub(in crate::client) inhibit_any: Option<u32>,
}

/// An alternative name, or the base of a name constraint.
#[derive(Debug, Clone)]
pub(in crate::client) enum GeneralName {
    Email(String),
    Dns(String),
    Directory(Name),
    /// An IP address of 4 or 16 bytes. In a constraint, its mask follows.
    Address(Vec<u8>),
    /// A name that krescue cannot compare, with the tag of its form.
    Other(u8),
}

impl Extensions {
    /// Parses the list of extensions. Returns `None` if it is malformed or has one twice.
    pub(super) fn of(list: Element<'_>) -> Option<Self> {
        let mut this = Self::default();
        let mut seen = BTreeSet::new();
        for extension in list.items()? {
            let fields = extension.items()?;
            let id = fields.first()?.oid()?;
            let is_critical = fields.iter().any(is_true);
            let value = Element::first_in(fields.last()?.content);
            let first_bits = || Some(*value?.bits()?.first().unwrap_or(&0));
            if !seen.insert(id.clone()) {
                return None;
            }
            let mut is_evaluated = true;
            match id.as_str() {
                "2.5.29.15" => this.key_usage = Some(first_bits()?),
                "2.5.29.17" => this.names = value?.items()?.iter().map(GeneralName::of).collect(),
                "2.5.29.19" => {
                    let constraints = value?.items()?;
                    let limit = constraints.iter().find(|field| field.tag == INTEGER);
                    let limit = limit.map_or(Some(u32::MAX), |field| field.integer())?;
                    this.authority = constraints.iter().any(is_true).then_some(limit);
                }
                "2.5.29.30" => this.read_name_constraints(value?)?,
                "2.5.29.37" => {
                    let purposes = value?.items()?.into_iter().map(Element::oid);
                    this.purposes = Some(purposes.collect::<Option<_>>()?);
                }
                "2.5.29.32" => {
                    let read = this.policies.read_ids(value, is_critical);
                    is_evaluated = read.is_some() || !is_critical;
                }
                "2.5.29.33" => is_evaluated = this.policies.read_mappings(value).is_some(),
                "2.5.29.36" => is_evaluated = this.policies.read_constraints(value).is_some(),
                "2.5.29.54" => {
                    this.policies.inhibit_any = value.and_then(Element::integer);
                    is_evaluated = this.policies.inhibit_any.is_some();
                }
                "2.16.840.1.113730.1.1" if !is_critical => this.netscape_type = first_bits(),
                _ => is_evaluated = !is_critical,
            }
            if !is_evaluated {
                this.unevaluated = Some(id);
            }
        }
        Some(this)
    }

    fn read_name_constraints(&mut self, value: Element<'_>) -> Option<()> {
        for list in value.items()? {
            let bases = match list.tag {
                0xa0 => &mut self.permitted,
                0xa1 => &mut self.excluded,
                _ => return None,
            };
            for subtree in list.items()? {
                bases.push(match subtree.items()?.as_slice() {
                    [base] => GeneralName::of(base),
                    // RFC 5280 forbids the other fields, which limit the depth of a name.
                    fields => GeneralName::Other(fields.first()?.tag),
                });
            }
        }
        Some(())
    }

    /// Returns whether the key usage permits signing certificates.
    pub(in crate::client) fn may_sign_certificates(&self) -> bool {
        permits(self.key_usage, CERTIFICATE_SIGNING)
    }

    /// Returns whether the key usage permits signing a TLS handshake.
    pub(in crate::client) fn may_sign_handshakes(&self) -> bool {
        permits(self.key_usage, DIGITAL_SIGNATURE)
    }

    /// Returns whether the extended key usage permits a TLS server.
    pub(in crate::client) fn may_serve_tls(&self) -> bool {
        let is_server = |purpose: &String| SERVER_PURPOSES.contains(&purpose.as_str());
        self.purposes.as_ref().is_none_or(|purposes| purposes.iter().any(is_server))
    }

    /// Returns whether the Netscape certificate type permits a TLS server.
    pub(in crate::client) fn has_server_type(&self) -> bool {
        permits(self.netscape_type, NETSCAPE_SERVER)
    }
}

impl Policies {
    fn read_ids(&mut self, value: Option<Element<'_>>, is_critical: bool) -> Option<()> {
        let mut ids = Vec::new();
        for policy in value?.items()? {
            let fields = policy.items()?;
            let id = fields.first()?.oid()?;
            self.has_critical_qualifier |= is_critical && fields.len() > 1 && id != ANY_POLICY;
            ids.push(id);
        }
        self.ids = ids;
        Some(())
    }

    fn read_mappings(&mut self, value: Option<Element<'_>>) -> Option<()> {
        for pair in value?.items()? {
            let [from, to] = pair.fields()?.map(|id| id.oid().filter(|id| id != ANY_POLICY));
            self.mappings.push((from?, to?));
        }
        Some(())
    }

    fn read_constraints(&mut self, value: Option<Element<'_>>) -> Option<()> {
        for field in value?.items()? {
            let count = Some(field.implicit_integer()?);
            match field.tag {
                0x80 => self.require_explicit = count,
                0x81 => self.inhibit_mapping = count,
                _ => return None,
            }
        }
        Some(())
    }
}

impl GeneralName {
    fn of(name: &Element<'_>) -> Self {
        match name.tag {
            EMAIL => Self::Email(text(name)),
            DNS => Self::Dns(text(name)),
            DIRECTORY => Name::parse(name.content).map_or(Self::Other(DIRECTORY), Self::Directory),
            ADDRESS => Self::Address(name.content.to_vec()),
            tag => Self::Other(tag),
        }
    }

    /// Returns the number of this name's form. A constraint applies only to names of its own form.
    pub(in crate::client) fn form(&self) -> u8 {
        let tag = match self {
            Self::Email(_) => EMAIL,
            Self::Dns(_) => DNS,
            Self::Directory(_) => DIRECTORY,
            Self::Address(_) => ADDRESS,
            Self::Other(tag) => *tag,
        };
        tag & 0x1f
    }
}

impl fmt::Display for GeneralName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Email(name) | Self::Dns(name) => write!(f, "the name {name}"),
            Self::Directory(name) => write!(f, "the name {name}"),
            Self::Address(bytes) => match ip_address(bytes) {
                Some(address) => write!(f, "the IP address {address}"),
                None => f.write_str("a malformed IP address"),
            },
            Self::Other(0x86) => f.write_str("a URI"),
            Self::Other(_) => f.write_str("an alternative name of a rare form"),
        }
    }
}

pub(in crate::client) fn ip_address(bytes: &[u8]) -> Option<IpAddr> {
    let version_4 = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
    version_4.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()
}

fn permits(bits: Option<u8>, bit: u8) -> bool {
    bits.is_none_or(|bits| bits & bit != 0)
}

fn is_true(element: &Element<'_>) -> bool {
    element.tag == BOOLEAN && element.content != [0]
}
