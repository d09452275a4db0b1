//! The extensions of a certificate that decide what it is good for (RFC 5280, section 4.2).

use std::collections::BTreeSet;
use std::fmt;
use std::net::IpAddr;

use super::asn1::{BOOLEAN, Element, INTEGER};
use super::certificate::{DistinguishedName, decode_string};

const KEY_USAGE: &str = "2.5.29.15";
const SUBJECT_ALT_NAME: &str = "2.5.29.17";
const BASIC_CONSTRAINTS: &str = "2.5.29.19";
const NAME_CONSTRAINTS: &str = "2.5.29.30";
const CERTIFICATE_POLICIES: &str = "2.5.29.32";
const POLICY_MAPPINGS: &str = "2.5.29.33";
const POLICY_CONSTRAINTS: &str = "2.5.29.36";
const EXTENDED_KEY_USAGE: &str = "2.5.29.37";
const INHIBIT_ANY_POLICY: &str = "2.5.29.54";
const NETSCAPE_CERT_TYPE: &str = "2.16.840.1.113730.1.1";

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
const URI: u8 = 0x86;
const ADDRESS: u8 = 0x87;

#[derive(Debug, Default)]
pub(in crate::client) struct Extensions {
    pub(in crate::client) alternative_names: Vec<GeneralName>,
    /// For a certificate authority, the number of authorities that may follow it in a chain.
    pub(in crate::client) authority_path_limit: Option<u32>,
    /// The first byte of the key usage, if the certificate has one.
    key_usage: Option<u8>,
    /// The extended key usages, if the certificate limits them.
    purposes: Option<Vec<String>>,
    netscape_type: Option<u8>,
    /// The name constraints of an authority. They bind even if they are not marked critical.
    pub(in crate::client) permitted_names: Vec<GeneralName>,
    pub(in crate::client) excluded_names: Vec<GeneralName>,
    pub(in crate::client) policies: Policies,
    /// The id of a critical extension that is unknown, or of a policy extension that is malformed.
    pub(in crate::client) unchecked_extension_id: Option<String>,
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
    Directory(DistinguishedName),
    /// An IP address of 4 or 16 bytes. In a constraint, its mask follows.
    Address(Vec<u8>),
    /// A name that krescue cannot compare, with the tag of its form.
    Other(u8),
}

impl Extensions {
    /// Parses the list of extensions. Returns `None` if it is malformed or has one twice.
    pub(super) fn parse(list: Element<'_>) -> Option<Self> {
        let mut extensions = Self::default();
        let mut seen_ids = BTreeSet::new();
        for extension in list.items()? {
            let fields = extension.items()?;
            let id = fields.first()?.oid()?;
            let is_critical = fields.iter().any(is_true);
            let value = Element::parse_first(fields.last()?.content);
            let first_flag_byte = || Some(*value?.bits()?.first().unwrap_or(&0));
            if !seen_ids.insert(id.clone()) {
                return None;
            }
            let mut is_evaluated = true;
            match id.as_str() {
                KEY_USAGE => extensions.key_usage = Some(first_flag_byte()?),
                SUBJECT_ALT_NAME => {
                    extensions.alternative_names = value?.items()?.iter().map(GeneralName::parse).collect();
                }
                BASIC_CONSTRAINTS => {
                    let constraints = value?.items()?;
                    let limit = constraints.iter().find(|field| field.tag == INTEGER);
                    let limit = limit.map_or(Some(u32::MAX), |field| field.integer())?;
                    extensions.authority_path_limit = constraints.iter().any(is_true).then_some(limit);
                }
                NAME_CONSTRAINTS => extensions.read_name_constraints(value?)?,
                EXTENDED_KEY_USAGE => {
                    let purposes = value?.items()?.into_iter().map(Element::oid);
                    extensions.purposes = Some(purposes.collect::<Option<_>>()?);
                }
                CERTIFICATE_POLICIES => {
                    is_evaluated = extensions.policies.read_ids(value, is_critical).is_some() || !is_critical;
                }
                POLICY_MAPPINGS => is_evaluated = extensions.policies.read_mappings(value).is_some(),
                POLICY_CONSTRAINTS => is_evaluated = extensions.policies.read_constraints(value).is_some(),
                INHIBIT_ANY_POLICY => {
                    extensions.policies.inhibit_any = value.and_then(Element::integer);
                    is_evaluated = extensions.policies.inhibit_any.is_some();
                }
                NETSCAPE_CERT_TYPE if !is_critical => extensions.netscape_type = first_flag_byte(),
                _ => is_evaluated = !is_critical,
            }
            if !is_evaluated {
                extensions.unchecked_extension_id = Some(id);
            }
        }
        Some(extensions)
    }

    fn read_name_constraints(&mut self, value: Element<'_>) -> Option<()> {
        for list in value.items()? {
            let bases = match list.tag {
                0xa0 => &mut self.permitted_names,
                0xa1 => &mut self.excluded_names,
                _ => return None,
            };
            for subtree in list.items()? {
                bases.push(match subtree.items()?.as_slice() {
                    [base] => GeneralName::parse(base),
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

    pub(in crate::client) fn netscape_type_permits_server(&self) -> bool {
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
    fn parse(name: &Element<'_>) -> Self {
        match name.tag {
            EMAIL => Self::Email(decode_string(name)),
            DNS => Self::Dns(decode_string(name)),
            DIRECTORY => DistinguishedName::parse(name.content).map_or(Self::Other(DIRECTORY), Self::Directory),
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
            Self::Other(URI) => f.write_str("a URI"),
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
