//! Tests against mock servers on loopback. `tests/s3` uses a real server.

use std::sync::Mutex;

use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};

use super::*;

const CONTENT: &str = "0123456789";
const KEYS: [(&str, &str); 2] = [("AWS_ACCESS_KEY_ID", "id"), ("AWS_SECRET_ACCESS_KEY", "secret")];
const NO_RETRIES: (&str, &str) = ("AWS_MAX_ATTEMPTS", "1");

/// The request line and the headers of a request.
struct Head(String);

impl Head {
    fn line(&self) -> &str {
        self.0.lines().next().unwrap_or_default()
    }

    fn header(&self, name: &str) -> Option<&str> {
        self.0.lines().find_map(|line| Some(line.strip_prefix(name)?.strip_prefix(':')?.trim()))
    }

    async fn read(socket: &mut BufReader<TcpStream>) -> Option<Head> {
        let mut head = Head(String::new());
        while !head.0.ends_with("\r\n\r\n") {
            socket.read_line(&mut head.0).await.ok().filter(|bytes| *bytes > 0)?;
        }
        let mut body = vec![0; head.header("content-length").map_or(0, |bytes| bytes.parse().unwrap())];
        socket.read_exact(&mut body).await.ok()?;
        Some(head)
    }
}

/// Starts a server that sends the text from `respond` and closes the connection. Returns its URL.
async fn serve(mut respond: impl FnMut(&Head) -> String + Send + 'static) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async move {
        loop {
            let mut socket = BufReader::new(listener.accept().await.unwrap().0);
            if let Some(head) = Head::read(&mut socket).await {
                socket.write_all(respond(&head).as_bytes()).await.ok();
            }
        }
    });
    url
}

fn response(status: u16, headers: &str, body: &str) -> String {
    format!("HTTP/1.1 {status} Any\r\nconnection: close\r\n{headers}content-length: {}\r\n\r\n{body}", body.len())
}

fn slow_down() -> String {
    response(503, "", "<Error><Code>SlowDown</Code></Error>")
}

fn listing(keys: &[&str], next: &str) -> String {
    let item = |key| format!("<Contents><Key>{key}</Key><Size>1</Size><LastModified>2026-01-01T00:00:00Z</LastModified></Contents>");
    let items: String = keys.iter().map(item).collect();
    response(200, "", &format!("<ListBucketResult>{items}<NextContinuationToken>{next}</NextContinuationToken></ListBucketResult>"))
}

/// The response of a working server whose objects all hold [`CONTENT`].
fn success(head: &Head) -> String {
    const TAG: &str = "etag: \"one\"\r\n";
    if let Some(range) = head.header("range").and_then(|range| range.strip_prefix("bytes=")) {
        let start: usize = range.split('-').next().unwrap().parse().unwrap();
        return response(206, &format!("{TAG}content-range: bytes {range}/{}\r\n", CONTENT.len()), &CONTENT[start..]);
    }
    match head.line().split(' ').next().unwrap() {
        "GET" => listing(&["key"], ""),
        "HEAD" => response(200, TAG, CONTENT).strip_suffix(CONTENT).unwrap().to_owned(),
        "POST" if head.line().contains("uploadId") => {
            response(200, "", "<CompleteMultipartUploadResult><ETag>1</ETag></CompleteMultipartUploadResult>")
        }
        "POST" => response(200, "", "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>"),
        _ => response(200, TAG, ""),
    }
}

/// Like [`success`], but a download ends after three bytes.
fn three_bytes(head: &Head) -> String {
    let mut text = success(head);
    text.truncate(text.find("\r\n\r\n").unwrap() + 4 + 3);
    text
}

/// The instance metadata service is always set to the mock, so that no test can reach a real one.
fn object(endpoint: &str, key: &str, variables: &[(&str, &str)]) -> Object {
    let endpoints = [("AWS_ENDPOINT_URL", endpoint), ("AWS_EC2_METADATA_SERVICE_ENDPOINT", endpoint)];
    let variables = endpoints.iter().chain(variables).map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
    Object { bucket: Arc::new(Environment::new(variables).connect("bucket").unwrap()), key: key.to_owned() }
}

async fn read(object: &Object) -> Result<Vec<u8>, String> {
    let mut download = object.download().await?;
    let mut content = Vec::new();
    while let Some(chunk) = download.next_chunk().await? {
        content.extend_from_slice(&chunk);
    }
    Ok(content)
}

#[tokio::test]
async fn every_request_outlasts_slow_down() {
    let mut attempts: BTreeMap<String, usize> = BTreeMap::new();
    let endpoint = serve(move |head| {
        let count = attempts.entry(head.line().to_owned()).or_default();
        *count += 1;
        if *count <= 4 { slow_down() } else { success(head) }
    });
    let object = object(&endpoint.await, "key", &KEYS);
    let write = async {
        let mut upload = object.upload().await?;
        upload.write(CONTENT.as_bytes()).await?;
        upload.complete().await
    };
    let (written, content, exists, deleted) = tokio::join!(write, read(&object), object.exists(), object.delete());
    assert_eq!((written, content, exists), (Ok(()), Ok(CONTENT.into()), Ok(true)));
    assert!(deleted.is_ok());
}

#[tokio::test]
async fn last_retry_reports_its_cause() {
    let object = object(&serve(|_| slow_down()).await, "key", &[KEYS[0], KEYS[1], NO_RETRIES]);
    let error = object.list().await.unwrap_err();
    assert!(error.contains("503") && error.contains("SlowDown"), "{error}");
}

#[tokio::test]
async fn download_continues_while_it_makes_progress() {
    let object = object(&serve(three_bytes).await, "key", &[KEYS[0], KEYS[1], NO_RETRIES]);
    assert_eq!(read(&object).await, Ok(CONTENT.into()));
}

#[tokio::test]
async fn download_without_progress_fails() {
    let endpoint = serve(|head| success(head).trim_end_matches(CONTENT).to_owned()).await;
    assert!(read(&object(&endpoint, "key", &[KEYS[0], KEYS[1], NO_RETRIES])).await.is_err());
}

#[tokio::test]
async fn download_of_a_replaced_object_fails() {
    let endpoint = serve(|head| match head.header("range") {
        Some("bytes=3-9") => success(head).replace("\"one\"", "\"two\""),
        _ => three_bytes(head),
    });
    let error = read(&object(&endpoint.await, "key", &[KEYS[0], KEYS[1], NO_RETRIES])).await.unwrap_err();
    assert!(error.contains("was replaced"), "{error}");
}

#[tokio::test]
async fn listing_follows_short_pages_until_an_empty_token() {
    let mut page = 0;
    let endpoint = serve(move |head| {
        assert!(page == 0 || head.line().contains(&format!("continuation-token=t{page}&")), "{}", head.line());
        page += 1;
        match page {
            // Consoles create a key that ends with a slash to show an empty folder.
            1 => listing(&["folder/", "folder/a"], "t1"),
            150 => listing(&["folder/b"], ""),
            _ => listing(&[], &format!("t{page}")),
        }
    });
    let files = object(&endpoint.await, "folder/", &[KEYS[0], KEYS[1], NO_RETRIES]).list().await.unwrap();
    assert_eq!(files.into_keys().collect::<Vec<_>>(), ["a", "b"]);
}

#[tokio::test]
async fn container_credentials_use_the_token_file_then_the_token_then_none() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), "from the file").unwrap();
    let token_file = ("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", file.path().to_str().unwrap());
    let token = ("AWS_CONTAINER_AUTHORIZATION_TOKEN", "Basic abc");
    for (tokens, expected) in [(vec![token_file, token], Some("from the file")), (vec![token], Some("Basic abc")), (vec![], None)] {
        let received = Arc::new(Mutex::new(Vec::new()));
        let recorded = Arc::clone(&received);
        let endpoint = serve(move |head| {
            recorded.lock().unwrap().push(head.header("authorization").map(str::to_owned));
            let role = r#"{"AccessKeyId":"role","SecretAccessKey":"s","Token":"t","Expiration":"2099-01-01T00:00:00Z"}"#;
            if head.line().starts_with("GET /role ") { response(200, "", role) } else { success(head) }
        });
        let endpoint = endpoint.await;
        let uri = format!("{endpoint}/role");
        let mut variables = vec![("AWS_CONTAINER_CREDENTIALS_FULL_URI", uri.as_str()), ("AWS_EC2_METADATA_DISABLED", "true"), NO_RETRIES];
        variables.extend(tokens);
        assert_eq!(object(&endpoint, "key", &variables).exists().await, Ok(true));
        let received = received.lock().unwrap();
        let [for_role, for_listing] = &received[..] else { panic!("{received:?}") };
        assert_eq!(for_role.as_deref(), expected);
        assert!(for_listing.as_ref().is_some_and(|signature| signature.contains("Credential=role/")), "{for_listing:?}");
    }
}
