//! Turns the errors of `object_store` into short messages with hints.
//!
//! The library exposes a response only as text. That text is never shown in full, because the body of a signature error
//! repeats the request's headers, including the session token.

use std::error::Error;

const ENDPOINT_HINT: &str = "check AWS_ENDPOINT_URL, AWS_REGION and the network";
pub(super) const MISSING_CREDENTIALS_HINT: &str = "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or give the process an IAM role";
const DENIED_HINT: &str = "check the credentials in AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN, and their permissions";
const REGION_HINT: &str = "set AWS_REGION to the bucket's region";
const CHECKSUM_HINT: &str = "if the server does not support SHA-256 checksums, set AWS_REQUEST_CHECKSUM_CALCULATION=when_required";

/// Describes a failed S3 request.
pub(super) fn request_error(error: &object_store::Error, bucket: &str, endpoint: &str) -> String {
    let text = error.to_string();
    let (status, code) = (status(&text), element(&text, "Code").unwrap_or_default());
    if code == "NoSuchBucket" {
        return format!("the bucket {bucket} does not exist at {endpoint}; hint: create it, or correct the URL");
    }
    if text.contains("incorrectly configured region") {
        return format!("the bucket {bucket} is in another region; hint: {REGION_HINT}");
    }
    let cause = cause(error);
    let Some(status) = status else { return format!("the request to {endpoint} failed: {cause}; hint: {ENDPOINT_HINT}") };
    // Object Lock has the opposite complaint: it requires a checksum.
    let is_about_checksums = cause.to_ascii_lowercase().contains("checksum") && !cause.contains("Object Lock");
    let hint = match (status.split(' ').next().unwrap_or_default(), code) {
        (_, "AuthorizationHeaderMalformed") => REGION_HINT,
        (_, "RequestTimeTooSkewed") => "correct this machine's clock",
        ("401" | "403", _) | (_, "ExpiredToken" | "InvalidToken") => DENIED_HINT,
        ("404", "" | "NoSuchKey") => "check that the bucket and the backup exist",
        ("501", _) => CHECKSUM_HINT,
        ("400", "InvalidArgument" | "InvalidRequest") if is_about_checksums => CHECKSUM_HINT,
        _ => return format!("{endpoint} returned {cause}"),
    };
    format!("{endpoint} returned {cause}; hint: {hint}")
}

/// Returns the status, code and message of an error response, or else the innermost cause.
pub(super) fn cause(error: &object_store::Error) -> String {
    let text = error.to_string();
    let parts: Vec<&str> = [status(&text), element(&text, "Code"), element(&text, "Message")].into_iter().flatten().collect();
    if !parts.is_empty() {
        return parts.join(": ").trim_end_matches('.').to_owned();
    }
    let mut innermost: &dyn Error = error;
    while let Some(source) = innermost.source() {
        innermost = source;
    }
    innermost.to_string()
}

/// Returns the status of an error response, such as `403 Forbidden`.
fn status(text: &str) -> Option<&str> {
    text.split_once("status code: ")?.1.split(':').next()
}

fn element<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    let (_, rest) = text.split_once(format!("<{name}>").as_str())?;
    rest.split('<').next()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_unsupported_checksum_gets_its_hint() {
        for (message, has_hint) in
            [("Unsupported header x-amz-checksum-sha256", true), ("Object Lock needs a checksum", false), ("Other", false)]
        {
            let response = format!("status code: 400 Bad Request: <Code>InvalidRequest</Code><Message>{message}</Message>");
            let explained = request_error(&object_store::Error::Generic { store: "S3", source: response.into() }, "b", "https://s3");
            assert_eq!(explained.ends_with(CHECKSUM_HINT), has_hint, "{explained}");
        }
    }

    #[test]
    fn signature_error_omits_the_repeated_request() {
        let response = "Server returned non-2xx status code: 403 Forbidden: <Error><Code>SignatureDoesNotMatch</Code>\
            <Message>No match.</Message><CanonicalRequest>x-amz-security-token:planted</CanonicalRequest></Error>";
        let message = request_error(&object_store::Error::Generic { store: "S3", source: response.into() }, "b", "https://s3");
        assert_eq!(message, format!("https://s3 returned 403 Forbidden: SignatureDoesNotMatch: No match; hint: {DENIED_HINT}"));
    }
}
