//! A ZooKeeper server that answers reads from a map. Any other request fails the test.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

const GET_DATA: i32 = 4;
const GET_CHILDREN: i32 = 8;
const SYNC: i32 = 9;
const PING: i32 = 11;
const CLOSE: i32 = -11;
const NO_NODE: i32 = -101;
const NO_AUTH: i32 = -102;
/// The content of a znode that an ACL protects.
pub const PROTECTED: &str = "protected";

type Znodes = Arc<Mutex<BTreeMap<String, String>>>;

/// A server on a loopback port, which runs until the process ends.
#[derive(Debug)]
pub struct FakeZooKeeper {
    pub address: SocketAddr,
    znodes: Znodes,
}

impl FakeZooKeeper {
    /// Starts a server that has only `/cluster/id`.
    pub fn start(cluster_id: &str) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let server = Self { address: listener.local_addr().unwrap(), znodes: Znodes::default() };
        server.set("/cluster/id", &format!(r#"{{"version":"1","id":"{cluster_id}"}}"#));
        let znodes = Arc::clone(&server.znodes);
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let znodes = Arc::clone(&znodes);
                std::thread::spawn(move || serve(stream, &znodes));
            }
        });
        server
    }

    /// Creates or replaces a znode. Its parents exist by implication.
    pub fn set(&self, path: &str, content: &str) {
        self.znodes.lock().unwrap().insert(path.to_owned(), content.to_owned());
    }
}

fn read_frame(stream: &mut TcpStream) -> io::Result<Vec<u8>> {
    let mut length = [0; 4];
    stream.read_exact(&mut length)?;
    let mut frame = vec![0; u32::from_be_bytes(length) as usize];
    stream.read_exact(&mut frame)?;
    Ok(frame)
}

fn with_length(bytes: &[u8]) -> Vec<u8> {
    [&u32::try_from(bytes.len()).unwrap().to_be_bytes(), bytes].concat()
}

fn serve(mut stream: TcpStream, znodes: &Znodes) -> io::Result<()> {
    read_frame(&mut stream)?;
    // The protocol version, the timeout, the session id, the password and the read-only flag.
    let session = [&[0; 4][..], &60_000_i32.to_be_bytes(), &1_i64.to_be_bytes(), &with_length(&[0; 16]), &[0]];
    stream.write_all(&with_length(&session.concat()))?;
    loop {
        let request = read_frame(&mut stream)?;
        let int = |at: usize| i32::from_be_bytes(request[at..at + 4].try_into().unwrap());
        let path = || std::str::from_utf8(&request[12..12 + usize::try_from(int(8)).unwrap()]).unwrap();
        let answer = match int(4) {
            PING | CLOSE => Ok(Vec::new()),
            SYNC => Ok(with_length(path().as_bytes())),
            GET_DATA => match znodes.lock().unwrap().get(path()) {
                None => Err(NO_NODE),
                Some(content) if content == PROTECTED => Err(NO_AUTH),
                // The content is followed by the znode's stat.
                Some(content) => Ok([with_length(content.as_bytes()), vec![0; 68]].concat()),
            },
            GET_CHILDREN => children(&znodes.lock().unwrap(), path()),
            other => panic!("request {other} is not a read"),
        };
        let error = answer.as_ref().err().copied().unwrap_or(0);
        let body = answer.unwrap_or_default();
        let reply = [&request[..4], &[0; 8][..], &error.to_be_bytes(), &body];
        stream.write_all(&with_length(&reply.concat()))?;
    }
}

fn children(znodes: &BTreeMap<String, String>, parent: &str) -> Result<Vec<u8>, i32> {
    let prefix = format!("{parent}/");
    let below = znodes.keys().filter_map(|path| path.strip_prefix(&prefix));
    let names: BTreeSet<&str> = below.filter_map(|rest| rest.split('/').next()).collect();
    if names.is_empty() {
        return Err(NO_NODE);
    }
    let mut body = u32::try_from(names.len()).unwrap().to_be_bytes().to_vec();
    body.extend(names.iter().flat_map(|name| with_length(name.as_bytes())));
    Ok(body)
}
