//! Requests to the management API whose connection ends while the broker carries them out, as when the client is
//! killed.

use std::io::Write;
use std::net::TcpStream;
use std::time::Duration;

/// The delay after which attempt `number` is cut. The series repeatedly sweeps from 0.2 ms to 100 ms, because the
/// duration of a write depends on its kind and on the machine's load.
pub fn moment(number: usize) -> Duration {
    Duration::from_micros(200).mul_f64(1.35_f64.powi(i32::try_from(number * 8 % 21).unwrap()))
}

/// When a request was cut, compared with the moment that a test needs.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Timing {
    Early,
    Hit,
    Late,
}

/// Repeats an attempt, given its number and the time after which to cut, until it hits. Returns that number.
///
/// The time rises after an early cut and falls after a late one, so it follows the machine's load.
pub async fn until_hit(mut attempt: impl AsyncFnMut(usize, Duration) -> Timing) -> usize {
    let shortest = Duration::from_micros(50);
    let longest = Duration::from_secs(5);
    let mut after = Duration::from_millis(1);
    let mut misses = Vec::new();
    for number in 0..400 {
        let timing = attempt(number, after).await;
        misses.push((after, timing));
        after = match timing {
            Timing::Hit => return number,
            Timing::Early => after.mul_f64(1.3).min(longest),
            Timing::Late => after.mul_f64(0.8).max(shortest),
        };
    }
    panic!("no attempt was cut at the right moment: {misses:?}");
}

/// The timing of a cut declaration of a quorum queue, once the broker has stopped working on it. After the cut the
/// broker may still store the queue, start its member and elect a leader. No event shows that it will not.
pub async fn final_timing(current: impl AsyncFn() -> Timing) -> Timing {
    tokio::time::sleep(Duration::from_millis(300)).await;
    let first = current().await;
    if first != Timing::Hit {
        return first;
    }
    tokio::time::sleep(Duration::from_secs(2)).await;
    current().await
}

/// Sends bytes, and closes the connection after some time.
pub async fn send_and_cut(address: &str, request: Vec<u8>, after: Duration) {
    let address = address.to_owned();
    // The runtime's timer is too coarse.
    let send = move || {
        if let Ok(mut stream) = TcpStream::connect(address)
            && stream.write_all(&request).is_ok()
        {
            std::thread::sleep(after);
        }
    };
    tokio::task::spawn_blocking(send).await.unwrap();
}

/// Sends a request and cuts it. `url` has the user, the password and the path; `body` is null for none.
pub async fn cut(method: &str, url: &str, body: &serde_json::Value, after: Duration) {
    let request = reqwest::Client::new().get(url).build().unwrap();
    let url = request.url();
    let login = request.headers()["authorization"].to_str().unwrap();
    let body = if body.is_null() { String::new() } else { body.to_string() };
    let text = format!(
        "{method} {} HTTP/1.1\r\nhost: broker\r\nauthorization: {login}\r\ncontent-type: application/json\r\n\
         content-length: {}\r\n\r\n{body}",
        url.path(),
        body.len()
    );
    send_and_cut(url.authority(), text.into_bytes(), after).await;
}
