//! The configuration file `config.json`, which contains the endpoints of the replicas.
//!
//! ```json
//! {"Replicas": [{"Host": "localhost", "Port": "9001"}, {"Host": "localhost", "Port": 9002}]}
//! ```
//!
//! Field names may have any case, because Go programs accept any case too. A file may list
//! more endpoints than the cluster has; the field `n` or the caller then selects the first ones.

use std::fmt;
use std::path::{Path, PathBuf};

use serde::Deserialize;

use crate::fields::AnyCase;
use crate::{FileKind, ReadError};
use epaxos_observe::text::json_error::name_comment;
use epaxos_protocol::terms::quorum::CLUSTER_SIZES;

/// The endpoints of a cluster, in the order of the replicas.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    /// One endpoint per replica.
    pub endpoints: Vec<Endpoint>,
    /// The addresses that the file lists after these, as `host:port`. `resize` uses them.
    pub spare: Vec<String>,
    /// What the file says without effect, as sentences.
    pub warnings: Vec<String>,
}

/// The address of a replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoint {
    /// A host name or an IP address.
    pub host: String,
    /// A TCP port.
    pub port: u16,
}

impl Endpoint {
    /// Returns the endpoint of a socket.
    pub fn of_socket(address: std::net::SocketAddr) -> Self {
        Self { host: address.ip().to_string(), port: address.port() }
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Brackets separate an IPv6 address from the port.
        if self.host.contains(':') && !self.host.starts_with('[') {
            write!(f, "[{}]:{}", self.host, self.port)
        } else {
            write!(f, "{}:{}", self.host, self.port)
        }
    }
}

/// The reason why a configuration is invalid.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The file cannot be read.
    #[error("{0}")]
    Unreadable(#[from] ReadError),
    /// The file does not have the expected format.
    #[error("{path} is not a valid configuration: {source}")]
    Malformed {
        /// The path of the file.
        path: PathBuf,
        /// The position and the cause.
        source: serde_json::Error,
    },
    /// The number of replicas is invalid.
    #[error("{path} lists {found} replicas; a cluster has 3, 5, 7 or 9{}", if *found > 3 { SELECT } else { "" })]
    Size {
        /// The path of the file.
        path: PathBuf,
        /// The number of replicas in the file.
        found: usize,
    },
    /// The selected number of replicas is invalid.
    #[error("{path}: {reason}")]
    Selection {
        /// The path of the file.
        path: PathBuf,
        /// The problem.
        reason: String,
    },
    /// A host is empty, or two replicas have the same endpoint.
    #[error("{path}: {reason}")]
    Endpoint {
        /// The path of the file.
        path: PathBuf,
        /// The problem and the replica.
        reason: String,
    },
}

const SELECT: &str = "; select the first ones with --replicas N, or with the field \"n\"";

/// Replaces an error of the syntax if its line has a character that only looks right.
fn name_look_alike(error: serde_json::Error, text: &str) -> serde_json::Error {
    let line = text.lines().nth(error.line().saturating_sub(1));
    match line.and_then(crate::diagnosis::look_alike) {
        Some(cause) if error.is_syntax() => {
            serde::de::Error::custom(format!("line {}: {cause}", error.line()))
        }
        _ => error,
    }
}

impl Config {
    /// Reads a configuration file.
    pub fn read(path: &Path) -> Result<Self, ConfigError> {
        Self::read_first(path, None)
    }

    /// Reads the first `replicas` endpoints of a configuration file. The default is its field `n`,
    /// or else all.
    pub fn read_first(path: &Path, replicas: Option<usize>) -> Result<Self, ConfigError> {
        Self::parse(path, &crate::read_text(path, FileKind::Configuration)?, replicas)
    }

    /// Parses the text of the file at `path`.
    fn parse(path: &Path, text: &str, replicas: Option<usize>) -> Result<Self, ConfigError> {
        let AnyCase(mut file): AnyCase<ConfigFile> = serde_json::from_str(text)
            .map_err(|error| name_look_alike(name_comment(error, text), text))
            .map_err(|source| ConfigError::Malformed { path: path.to_owned(), source })?;
        let mut spare = Vec::new();
        if let Some(count) = replicas.or(file.n) {
            let name = if replicas.is_some() { "--replicas" } else { "\"n\"" };
            let wrong = |but: &str| ConfigError::Selection {
                path: path.to_owned(),
                reason: format!("{name} is {count}, but {but}"),
            };
            if !CLUSTER_SIZES.contains(&count) {
                return Err(wrong("a cluster has 3, 5, 7 or 9 replicas"));
            }
            if count > file.replicas.len() {
                return Err(wrong(&format!("the configuration lists {}", file.replicas.len())));
            }
            for AnyCase(ReplicaEntry { host, port: Port(port) }) in file.replicas.drain(count..) {
                spare.push(Endpoint { host, port }.to_string());
            }
        }
        if !CLUSTER_SIZES.contains(&file.replicas.len()) {
            return Err(ConfigError::Size { path: path.to_owned(), found: file.replicas.len() });
        }
        let invalid = |reason| ConfigError::Endpoint { path: path.to_owned(), reason };
        let mut endpoints: Vec<Endpoint> = Vec::new();
        for (index, AnyCase(replica)) in file.replicas.into_iter().enumerate() {
            let endpoint = Endpoint { host: replica.host, port: replica.port.0 };
            if endpoint.host.trim().is_empty() {
                return Err(invalid(format!("R{index} has an empty host")));
            }
            if let Some(other) = endpoints.iter().position(|other| *other == endpoint) {
                let reason = format!("R{other} and R{index} have the same endpoint {endpoint}");
                return Err(invalid(reason));
            }
            endpoints.push(endpoint);
        }
        let ignored = "\"batching\" is ignored; --batch and --no-batch set how replicas batch";
        let warnings = Vec::from_iter(file.batching.map(|_| ignored.to_owned()));
        Ok(Self { endpoints, spare, warnings })
    }

    /// Returns the endpoints as `host:port`.
    pub fn addresses(&self) -> Vec<String> {
        self.endpoints.iter().map(Endpoint::to_string).collect()
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase", expecting = "an object with the field `Replicas`")]
struct ConfigFile {
    replicas: Vec<AnyCase<ReplicaEntry>>,
    #[serde(rename = "n")]
    n: Option<usize>,
    #[serde(rename = "batching")]
    batching: Option<serde::de::IgnoredAny>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase", expecting = "an object with the fields `Host` and `Port`")]
struct ReplicaEntry {
    host: String,
    port: Port,
}

/// A port, given as a number or a string.
#[derive(Deserialize)]
#[serde(try_from = "PortText")]
struct Port(u16);

#[derive(Deserialize)]
#[serde(untagged, expecting = "expected a port, as a number or as a string")]
enum PortText {
    Number(u64),
    Text(String),
}

impl TryFrom<PortText> for Port {
    type Error = String;

    fn try_from(port: PortText) -> Result<Self, String> {
        let text = match port {
            PortText::Number(number) => number.to_string(),
            PortText::Text(text) => text,
        };
        match text.parse() {
            Ok(0) | Err(_) => Err(format!("\"{text}\" is not a port from 1 to 65535")),
            Ok(port) => Ok(Self(port)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Result<Config, String> {
        Config::parse(Path::new("c.json"), text, None).map_err(|error| error.to_string())
    }

    #[test]
    fn ports_are_strings_or_numbers() {
        let config = parse(
            r#"{"Replicas":[{"Host":"localhost","Port":"9001"},{"Host":"localhost","Port":9002},{"Host":"::1","Port":"9001"}]}"#,
        );
        assert_eq!(config.unwrap().addresses(), ["localhost:9001", "localhost:9002", "[::1]:9001"]);
    }

    #[test]
    fn field_names_may_have_any_case_but_must_be_known() {
        let three = |host: &str, port: &str| {
            let one = |id: usize| format!(r#"{{"{host}":"localhost","{port}":{id}}}"#);
            format!(r#"{{"replicas":[{},{},{}]}}"#, one(1), one(2), one(3))
        };
        let listed = ["localhost:1", "localhost:2", "localhost:3"];
        for (host, port) in [("host", "port"), ("HOST", "Port")] {
            assert_eq!(parse(&three(host, port)).unwrap().addresses(), listed);
        }
        let error = parse(&three("host", "prot")).unwrap_err();
        assert_eq!(
            error,
            "c.json is not a valid configuration: unknown field `prot`, did you mean `Port`? at line 1 column 39"
        );
        let error = parse(r#"{"Servers":[]}"#).unwrap_err();
        assert!(
            error.contains("unknown field `Servers`, expected one of `Replicas`, `n`"),
            "{error}"
        );
    }

    #[test]
    fn the_field_n_or_the_caller_selects_the_first_endpoints() {
        let listed: Vec<_> = (1..=8).map(|id| format!(r#"{{"host":"a","port":{id}}}"#)).collect();
        let read = |fields: &str, replicas| {
            let text = format!(r#"{{{fields}"replicas":[{}]}}"#, listed.join(","));
            Config::parse(Path::new("c.json"), &text, replicas).map_err(|error| error.to_string())
        };
        let three = read(r#""N":3,"batching":1,"#, None).unwrap();
        assert_eq!(three.addresses(), ["a:1", "a:2", "a:3"]);
        assert!(three.warnings[0].starts_with("\"batching\" is ignored"));
        for fields in ["", r#""n":3,"#] {
            assert_eq!(read(fields, Some(5)).unwrap().endpoints.len(), 5);
        }
        for (fields, replicas, error) in [
            ("", None, "select the first ones with --replicas N"),
            ("", Some(9), "--replicas is 9, but the configuration lists 8"),
            (r#""n":4,"#, None, "\"n\" is 4, but a cluster has 3, 5, 7 or 9"),
        ] {
            assert!(read(fields, replicas).unwrap_err().contains(error), "{error}");
        }
    }

    #[test]
    fn the_example_configuration_has_five_replicas() {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../config.json");
        assert_eq!(Config::read(&path).unwrap().endpoints.len(), 5);
    }

    #[test]
    fn errors_describe_the_problem() {
        let error = |text: &str| parse(text).unwrap_err();
        assert!(error("").starts_with("c.json is not a valid configuration: "));
        assert_eq!(
            error(r#"{"Replicas":[]}"#),
            "c.json lists 0 replicas; a cluster has 3, 5, 7 or 9"
        );
        let one =
            |replica: &str| error(&format!(r#"{{"Replicas":[{replica},{replica},{replica}]}}"#));
        assert_eq!(
            one(r#"{"Host":"a","Port":"1"}"#),
            "c.json: R0 and R1 have the same endpoint a:1"
        );
        assert!(one(r#"{"Host":"a","Port":"x"}"#).contains("\"x\" is not a port from 1 to 65535"));
        assert!(one(r#"{"Host":"a","Port":0}"#).contains("\"0\" is not a port"));
        assert!(one(r#"{"Host":"a","Port":-1}"#).contains("expected a port"));
        assert!(one(r#"{"Host":"a"}"#).contains("missing field `Port`"));
        assert_eq!(one(r#"{"Host":" ","Port":1}"#), "c.json: R0 has an empty host");
        assert!(matches!(
            Config::read(Path::new("/no/such/file")),
            Err(ConfigError::Unreadable(_))
        ));
    }
}
