//! Bytes that are no request, and several requests on one connection.

use super::*;

/// Sends the bytes on a new connection, and then closes the sending side. Returns all responses.
fn answers_to(cluster: &Cluster, bytes: &[u8]) -> Vec<RawAnswer> {
    let mut connection = Raw::connect(cluster.url(1));
    // The node may close the connection before it has read everything.
    let _ = connection.send(bytes);
    connection.half_close();
    let mut answers = Vec::new();
    while let Ok(Some(answer)) = connection.answer(false) {
        answers.push(answer);
    }
    answers
}

#[test]
fn what_is_no_request_is_refused_with_a_problem() {
    let cluster = cluster(1, "");
    let neighbour = Neighbour::of(&cluster);
    cluster.set("app", "a", "1");
    let head = |line: &[u8], more: &[u8]| -> Vec<u8> {
        [line, b"\r\nHost: x\r\nX-API-Key: ", READER.as_bytes(), b"\r\n", more, b"\r\n"].concat()
    };
    let path = |path: &[u8]| head(&[b"GET ", path, b" HTTP/1.1"].concat(), b"");
    let garbage: Vec<u8> = (0..4096u32).map(|n| (n.wrapping_mul(2_654_435_761) >> 24) as u8).collect();
    let entry = b"GET /api/v1/config/app/a HTTP/1.1";
    for (what, bytes, wanted) in [
        ("TLS", b"\x16\x03\x01\x02\0\x01\0\x01\xfc\x03\x03".repeat(20), &[400][..]),
        ("HTTP/2", b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0".to_vec(), &[400]),
        ("noise", garbage, &[400]),
        ("zeros", vec![0; 4096], &[400]),
        ("an empty line", b"\r\n\r\n\r\n".to_vec(), &[]),
        ("words", b"hello\r\n\r\n".to_vec(), &[400]),
        ("HTTP/0.9", b"GET /health\r\n\r\n".to_vec(), &[400]),
        ("SSH", b"SSH-2.0-OpenSSH_9.6\r\n".to_vec(), &[400]),
        ("bytes in a path", path(b"/api/v1/config/app/\xff\xfe"), &[400]),
        ("escaped bytes in a path", path(b"/api/v1/config/app/%ff%fe"), &[400]),
        ("bytes in a query", path(b"/api/v1/config/app?prefix=\xff"), &[400]),
        ("escaped bytes in a query", path(b"/api/v1/config/app?prefix=%ff"), &[400]),
        ("zero in a path", path(b"/api/v1/config/app/a\0b"), &[400]),
        ("escaped zero in a path", path(b"/api/v1/config/app/a%00b"), &[400]),
        ("out of the folder", path(b"/api/v1/config/../../../../etc/passwd"), &[404]),
        ("out of the folder, escaped", path(b"/swagger/..%2f..%2fetc%2fpasswd"), &[404]),
        ("out of the folder, twice escaped", path(b"/swagger/%252e%252e%252fetc"), &[404]),
        ("out of the namespace", path(b"/api/v1/config/app/%2e%2e%2fother"), &[400]),
        ("two slashes", path(b"/api/v1//config/app/a"), &[404]),
        ("a backslash", path(b"/api/v1/config/app\\a"), &[400]),
        ("a long path", path(&[b"/api/v1/config/app/", &b"k"[..].repeat(30_000)[..]].concat()), &[400]),
        ("a fragment", path(b"/api/v1/config/app/a#b"), &[200]),
        ("another case", path(b"/API/V1/CONFIG/app/a"), &[404]),
        ("a host with a path", path(b"http://other.example/api/v1/config/app/a"), &[200]),
        ("bytes in a header", head(entry, b"X-Other: \xff\xfe\r\n"), &[200]),
        ("bytes in a request id", head(entry, b"X-Request-ID: \xff\r\n"), &[200]),
        ("bytes in an ETag", head(entry, b"If-None-Match: \xff\r\n"), &[400]),
        ("bytes in Accept", head(entry, b"Accept: \xff\r\n"), &[200]),
        ("bytes in a key", head(b"GET /api/v1/config/app/a HTTP/1.1", b"X-API-Key: \xff\r\n"), &[401]),
        ("zero in a header", head(entry, b"X-Other: a\0b\r\n"), &[400]),
        ("a header without a name", head(entry, b": x\r\n"), &[400]),
        ("a header without a colon", head(entry, b"what\r\n"), &[400]),
        ("a space before the colon", head(entry, b"X-Other : x\r\n"), &[400]),
        ("a folded header", head(entry, b"X-Other: a\r\n b\r\n"), &[400]),
        ("HTTP/1.0", b"GET /health HTTP/1.0\r\n\r\n".to_vec(), &[200]),
        ("lines that end in LF", b"GET /health HTTP/1.1\nHost: x\n\n".to_vec(), &[200]),
        ("no Host", b"GET /health HTTP/1.1\r\n\r\n".to_vec(), &[400]),
        ("an upgrade", head(b"GET /health HTTP/1.1", b"Connection: Upgrade\r\nUpgrade: websocket\r\n"), &[200]),
        ("an upgrade to HTTP/2", head(b"GET /health HTTP/1.1", b"Connection: Upgrade\r\nUpgrade: h2c\r\n"), &[200]),
        ("another expectation", head(b"GET /health HTTP/1.1", b"Expect: wonders\r\n"), &[200]),
    ] {
        let answers = answers_to(&cluster, &bytes);
        let statuses: Vec<u16> = answers.iter().map(|answer| answer.status).collect();
        assert_eq!(statuses, wanted, "{what}");
        for answer in answers.iter().filter(|answer| answer.status >= 400) {
            assert!(!answer.slug().is_empty(), "{what}");
        }
    }
    neighbour.was_served();
}

#[test]
fn no_request_hides_in_another() {
    let cluster = cluster(1, "");
    let neighbour = Neighbour::of(&cluster);
    let hidden = put("/api/v1/config/app/hidden", "{\"value\":\"x\"}");
    let chunked = format!("{:x}\r\n{{\"value\":\"v\"}}\r\n0\r\n\r\n", "{\"value\":\"v\"}".len());
    let target = "/api/v1/config/app/outer";
    for (what, framing, body) in [
        ("two lengths", "Content-Length: 13\r\nContent-Length: 400", "{\"value\":\"v\"}".to_owned()),
        ("a list of lengths", "Content-Length: 13, 400", "{\"value\":\"v\"}".to_owned()),
        ("a signed length", "Content-Length: +13", "{\"value\":\"v\"}".to_owned()),
        ("a length that is none", "Content-Length: 0x0d", "{\"value\":\"v\"}".to_owned()),
        ("an unknown coding", "Transfer-Encoding: xchunked", chunked.clone()),
        ("chunked, and then another", "Transfer-Encoding: chunked, identity", chunked.clone()),
        ("a tab before it", "Transfer-Encoding:\x0bchunked", chunked.clone()),
        ("a chunk's length too long", "Transfer-Encoding: chunked", "fffffffffffffffff\r\nx\r\n0\r\n\r\n".to_owned()),
        ("a chunk's length that is none", "Transfer-Encoding: chunked", "-1\r\nx\r\n0\r\n\r\n".to_owned()),
        ("a chunk without its end", "Transfer-Encoding: chunked", "1\r\n{XX0\r\n\r\n".to_owned()),
    ] {
        let bytes = format!("{}{body}{hidden}", put_head(target, framing));
        let answers = answers_to(&cluster, bytes.as_bytes());
        let statuses: Vec<u16> = answers.iter().map(|answer| answer.status).collect();
        // The node must send one error response, and must then close the connection.
        assert_eq!(statuses, [400], "{what}");
        assert_eq!(answers[0].slug(), "invalid-request", "{what}");
    }
    // If there are two framings, the chunked one applies, and nothing after it is a request (RFC 9112, section 6.1).
    for framing in
        ["Content-Length: 4\r\nTransfer-Encoding: chunked", "Transfer-Encoding: chunked\r\nContent-Length: 400"]
    {
        let bytes = format!("{}{chunked}{hidden}", put_head("/api/v1/config/app/both", framing));
        let answers = answers_to(&cluster, bytes.as_bytes());
        assert_eq!(answers.len(), 1, "{framing}: {answers:?}");
        assert!(matches!(answers[0].status, 200 | 201), "{framing}: {answers:?}");
    }
    for key in ["hidden", "outer"] {
        assert_eq!(cluster.get(1, "app", key).expect("an answer").status, 404, "{key}");
    }
    neighbour.was_served();
}

#[test]
fn requests_in_a_row_are_answered_in_their_order() {
    const REQUESTS: usize = 1000;
    let cluster = cluster(1, "");
    let neighbour = Neighbour::of(&cluster);
    let mut row = Vec::new();
    for number in 0..REQUESTS {
        let id = format!("X-Request-ID: row-{number}");
        let request = match number % 5 {
            0 => put_head("/api/v1/config/app/row", &format!("{id}\r\nContent-Length: 13")) + "{\"value\":\"v\"}",
            1 => {
                put_head("/api/v1/config/app/row", &format!("{id}\r\nTransfer-Encoding: chunked"))
                    + "d\r\n{\"value\":\"v\"}\r\n0\r\n\r\n"
            }
            2 => format!("GET /api/v1/nothing HTTP/1.1\r\nHost: x\r\n{id}\r\n\r\n"),
            3 => format!("GET /openapi.json HTTP/1.1\r\nHost: x\r\n{id}\r\n\r\n"),
            _ => format!("HEAD /health HTTP/1.1\r\nHost: x\r\n{id}\r\n\r\n"),
        };
        row.extend(request.into_bytes());
    }
    let mut connection = Raw::connect(cluster.url(1));
    let mut writing = connection.another_handle();
    let sender = thread::spawn(move || writing.send(row));
    for number in 0..REQUESTS {
        let answer = connection.answer(number % 5 == 4).expect("an answer").expect("an answer");
        assert_eq!(answer.header("x-request-id"), Some(format!("row-{number}").as_str()));
        let wanted = [&[200, 201][..], &[200], &[404], &[200], &[200]][number % 5];
        assert!(wanted.contains(&answer.status), "{number}: {answer:?}");
    }
    sender.join().expect("no panic").expect("all is taken");
    neighbour.was_served();
    let entry = cluster.get(1, "app", "row").expect("an answer").expect(200).json();
    assert_eq!(entry["version"], REQUESTS / 5 * 2);
}

#[test]
fn who_sends_no_more_still_gets_the_answer() {
    let cluster = cluster(1, "");
    let ask = |request: &str| {
        let mut connection = Raw::connect(cluster.url(1));
        connection.send(request).expect("it is taken");
        connection.half_close();
        let answer = connection.answer(false).expect("an answer").expect("an answer");
        assert!(connection.is_closed());
        answer
    };
    for _ in 0..20 {
        assert!(matches!(ask(&put("/api/v1/config/app/half", "{\"value\":\"v\"}")).status, 200 | 201));
    }
    assert_eq!(ask(&get("/api/v1/config/app/half")).json()["version"], 20);

    // An HTTP/1.0 client is served. Its connection stays open if it asks for that.
    let mut old = Raw::connect(cluster.url(1));
    old.send("GET /health HTTP/1.0\r\nConnection: keep-alive\r\n\r\n").expect("it is taken");
    assert_eq!(old.answer(false).expect("an answer").expect("an answer").status, 200);
    old.send("GET /health HTTP/1.0\r\n\r\n").expect("it is taken");
    assert_eq!(old.answer(false).expect("an answer").expect("an answer").status, 200);
    assert!(old.is_closed());

    // A client that sends `Expect: 100-continue` receives either 100 or the final error.
    let expecting = |target: &str, key: &str| {
        let mut connection = Raw::connect(cluster.url(1));
        let head = put_head(target, "Content-Length: 13\r\nExpect: 100-continue").replace(ADMIN, key);
        connection.send(head).expect("it is taken");
        let first = connection.answer(false).expect("an answer").expect("an answer");
        (connection, first)
    };
    let (mut connection, first) = expecting("/api/v1/config/app/expected", ADMIN);
    assert_eq!(first.status, 100);
    connection.send("{\"value\":\"v\"}").expect("it is taken");
    assert_eq!(connection.answer(false).expect("an answer").expect("an answer").status, 201);
    let (mut connection, first) = expecting("/api/v1/config/app/expected", READER);
    assert_eq!(first.status, 403);
    assert!(connection.is_closed());
}
