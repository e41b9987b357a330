//! Puts the same load on Socket.IO that `engage bench` puts on Engage, and prints the results as JSON.
//! `benches/peers/run` starts the server and passes its address and process IDs.
//!
//! To keep the generator cheap, it uses one thread, raw sockets and a minimal protocol client. It only measures.
//!
//! `peers JOB --door ADDRESS… --pid PID…`, where the job is `idle`, `deliver`, `recover`, `page-views` or `campaign`.

mod servers;
mod protocol;
mod socket;
mod link;
mod bench;
mod deliver;
mod idle;
mod recover;
mod page_views;
mod campaign;
mod socketio;

use std::io;
use std::process::ExitCode;
use std::time::Duration;

use bench::Bench;
use serde_json::Value;
use servers::{Options, Servers};
use tokio::task::LocalSet;

/// The parsed command line.
struct Arguments {
    job: String,
    servers: Servers,
    options: Options,
}

fn main() -> ExitCode {
    let args = match Arguments::from_arguments() {
        Ok(Some(args)) => args,
        Ok(None) => {
            println!("Socket.IO is measured by benches/peers/run, which starts it");
            return ExitCode::SUCCESS;
        }
        Err(problem) => {
            eprintln!("{problem}");
            return ExitCode::from(2);
        }
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("the runtime starts");
    match LocalSet::new().block_on(&runtime, run(args)) {
        Ok(report) => {
            println!("{report}");
            ExitCode::SUCCESS
        }
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}

async fn run(args: Arguments) -> io::Result<Value> {
    let bench = Bench::new(args.servers, args.options);
    match args.job.as_str() {
        "deliver" => deliver::run(bench).await,
        "idle" => idle::run(bench).await,
        "recover" => recover::run(bench).await,
        "page-views" => page_views::run(bench).await,
        "campaign" => campaign::run(bench).await,
        other => Err(protocol::protocol_error(format!("unknown job {other}; hint: idle, deliver, recover, page-views, campaign"))),
    }
}

impl Arguments {
    /// Parses the command line. Returns `None` if it names no job.
    fn from_arguments() -> Result<Option<Arguments>, String> {
        let mut arguments = std::env::args().skip(1).filter(|argument| argument != "--bench");
        let Some(job) = arguments.next() else { return Ok(None) };
        let mut servers = Servers::default();
        let mut options = Options {
            user_count: 1_000,
            span: Duration::from_secs(8),
            warm_up: Duration::from_secs(3),
            rate: None,
            payload_bytes: 200,
            waiting_count: 20,
            timeout: Duration::from_secs(100),
        };
        while let Some(argument) = arguments.next() {
            let value = arguments.next().ok_or(format!("{argument} needs a value"))?;
            let seconds = || parsed(&value).and_then(|seconds| Duration::try_from_secs_f64(seconds).map_err(|error| error.to_string()));
            match argument.as_str() {
                "--door" => servers.addresses.push(parsed(&value)?),
                "--pid" => servers.pids.push(parsed(&value)?),
                "--users" => options.user_count = parsed(&value)?,
                "--span" => options.span = seconds()?,
                "--warm-up" => options.warm_up = seconds()?,
                "--rate" => options.rate = Some(parsed(&value)?),
                "--payload" => options.payload_bytes = parsed(&value)?,
                "--waiting" => options.waiting_count = parsed(&value)?,
                "--patience" => options.timeout = seconds()?,
                other => return Err(format!("unknown argument {other}")),
            }
        }
        match servers.addresses.iter().all(|address| address.ip().is_loopback()) && !servers.addresses.is_empty() {
            true => Ok(Some(Arguments { job, servers, options })),
            false => Err("only loopback addresses are allowed; hint: --door 127.0.0.1:3000".to_owned()),
        }
    }
}

fn parsed<T: std::str::FromStr>(text: &str) -> Result<T, String> {
    text.parse().map_err(|_| format!("invalid value: {text}"))
}
