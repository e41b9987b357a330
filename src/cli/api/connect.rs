//! `engage connect`: acts as a device. Prints one server message per line, reconnects automatically, and closes the
//! connection cleanly on Ctrl-C.

use std::time::Duration;

use anyhow::bail;
use clap::Args;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::{Instant, sleep, sleep_until};

use super::device::{Device, OfferPolicy};
use crate::cli::target::Target;
use crate::cli::{input, output, value_parsers};
use crate::client::{Claims, ConnectError, Connection, Left, NOBODY_THERE, ServerMessage};
use crate::config::{Secret, Span};
use crate::util::backoff::Backoff;
use crate::util::clock;

/// Reconnect backoff. The server may ask for a longer wait.
const FIRST_WAIT: Duration = Duration::from_millis(250);
const LONGEST_WAIT: Duration = Duration::from_secs(30);

/// The lifetime of a locally signed token. The token is renewed after half of this time.
const TOKEN_TTL: Span = Span::from_secs(3_600);

#[derive(Debug, Args)]
pub(in crate::cli) struct Connect {
    /// User ID
    #[arg(long, allow_hyphen_values = true, value_parser = value_parsers::text)]
    user: String,
    /// Device ID
    #[arg(long, allow_hyphen_values = true, value_parser = value_parsers::text)]
    device: String,
    /// Ack every step of every offer, and mark every notice as seen
    #[arg(long)]
    ack: bool,
    /// Connect as a hidden device, such as a background tab
    #[arg(long)]
    hidden: bool,
    /// Maximum number of unsettled offers to hold, 1 to 256 [default: 16]
    #[arg(long, value_name = "N", value_parser = input::whole::<u16>(1..=256))]
    max_in_flight: Option<u16>,
    /// Client token [default: sign one with the node's secret]
    #[arg(long, env = "ENGAGE_TOKEN", hide_env_values = true, allow_hyphen_values = true, value_parser = value_parsers::secret)]
    token: Option<Secret>,
    /// No effect: messages are always printed as JSON
    #[arg(long = "json")]
    _json: bool,
    #[command(flatten)]
    target: Target,
}

/// Why a connection ended, and the minimum wait before reconnecting.
struct Reconnect {
    cause: String,
    after_ms: u64,
}

/// The reason and reconnect delay from the server's last `bye` or `error`.
#[derive(Default)]
struct CloseHint {
    why: Option<String>,
    after_ms: u64,
}

impl Connect {
    pub(in crate::cli) async fn run(&self) -> anyhow::Result<()> {
        let url = self.target.url()?;
        let mut device = Device::new(&self.device, if self.ack { OfferPolicy::Ack } else { OfferPolicy::Hold });
        device.hello.visible = self.hidden.then_some(false);
        device.hello.max_in_flight = self.max_in_flight;
        let mut interrupt = signal(SignalKind::interrupt())?;
        let mut terminate = signal(SignalKind::terminate())?;
        output::note(format_args!("connecting to {url} as device {} of user {}; press Ctrl-C to stop", self.device, self.user));
        let ended = tokio::select! {
            ended = self.stay_connected(&url, &mut device) => ended,
            _ = interrupt.recv() => Ok(()),
            _ = terminate.recv() => Ok(()),
        };
        if let Some(connection) = device.connection.take() {
            connection.close().await;
        }
        let unconfirmed = output::count(device.outbox.unconfirmed().len() as u64, "ack");
        let on_screen = output::count(device.hello.open.len() as u64, "offer");
        output::note(format_args!("closed; {unconfirmed} unconfirmed, {on_screen} open"));
        ended
    }

    /// Reconnects in a loop. Returns only on an error that reconnecting cannot fix.
    async fn stay_connected(&self, url: &str, device: &mut Device) -> anyhow::Result<()> {
        let mut backoff = Backoff::new(FIRST_WAIT, LONGEST_WAIT);
        // Print the hint at most once, and only if no connection has succeeded.
        let mut hint = NOBODY_THERE;
        loop {
            let again = self.connection(url, device, &mut backoff).await?;
            if device.connection.take().is_some() || again.cause.contains("; hint:") {
                hint = "";
            }
            let wait = backoff.next_wait().max(Duration::from_millis(again.after_ms));
            output::note(format_args!("{}; reconnecting in {} ms{hint}", again.cause, wait.as_millis()));
            hint = "";
            sleep(wait).await;
        }
    }

    /// Runs one connection from the hello until it closes.
    async fn connection(&self, url: &str, device: &mut Device, backoff: &mut Backoff) -> anyhow::Result<Reconnect> {
        match Connection::connect(url, device.next_hello(self.token()?)).await {
            Ok(connection) => device.connection = Some(connection),
            // Retrying the same hello cannot fix a 4xx response, except for a rate limit.
            Err(ConnectError::Refused { status: status @ 400..=499, problem }) if status != 429 => {
                bail!("rejected with {status}{}", problem.map(|problem| format!(": {}", problem.detail)).unwrap_or_default())
            }
            Err(error @ ConnectError::Address(_)) => return Err(error.into()),
            Err(error) => return Ok(Reconnect { cause: error.to_string(), after_ms: 0 }),
        }
        let mut close_hint = CloseHint::default();
        let left = self.listen(device, backoff, &mut close_hint).await?;
        let cause = format!("{left}{}", close_hint.why.map(|why| format!(": {why}")).unwrap_or_default());
        if left.may_reconnect() { Ok(Reconnect { cause, after_ms: close_hint.after_ms }) } else { bail!(cause) }
    }

    async fn listen(&self, device: &mut Device, backoff: &mut Backoff, close_hint: &mut CloseHint) -> anyhow::Result<Left> {
        let renewal = Duration::from_millis(TOKEN_TTL.ms() / 2);
        let mut renew_at = Instant::from_std(clock::monotonic()) + renewal;
        loop {
            let Some(connection) = &mut device.connection else { bail!("not connected") };
            let received = tokio::select! {
                received = connection.next() => received,
                () = sleep_until(renew_at), if self.given_token().is_none() => {
                    renew_at += renewal;
                    match connection.token(&self.token()?).await {
                        Ok(()) => continue,
                        Err(left) => Err(left),
                    }
                }
            };
            let received = match received {
                Ok(received) => received,
                Err(left) => return Ok(left),
            };
            output::data(&received.json)?;
            match &received.message {
                ServerMessage::Welcome(welcome) if welcome.user != self.user => {
                    bail!("the token is for user {}, not for {}; hint: set --user to the token's user", welcome.user, self.user)
                }
                ServerMessage::Welcome(_) => backoff.reset(),
                ServerMessage::Bye(bye) => *close_hint = CloseHint { why: Some(bye.reason.clone()), after_ms: bye.after_ms },
                ServerMessage::Error(refusal) => close_hint.why = Some(refusal.message.clone()),
                _ => close_hint.why = None,
            }
            // If the send fails, the next read reports why, and the outbox still has the acks.
            let _ = device.react(&received.message).await;
        }
    }

    /// An empty variable counts as unset.
    fn given_token(&self) -> Option<&str> {
        self.token.as_ref().map(Secret::expose).filter(|token| !token.is_empty())
    }

    fn token(&self) -> anyhow::Result<String> {
        match self.given_token() {
            Some(token) => Ok(token.to_owned()),
            None => {
                self.target.require_local_node("pass a token with --token")?;
                let claims = Claims::new(&self.user, Some(&self.device), clock::wall_ms(), TOKEN_TTL.ms());
                self.target.local.sign(claims, "pass a token with --token")
            }
        }
    }
}
