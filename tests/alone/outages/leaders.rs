//! Leader election among three operators: a standby takes over, and two operators never write at the same time.
//!
//! Each operator is a subprocess with its own Kubernetes user, so the audit log attributes each write. Each also has
//! its own mount namespace, in which the broker's host name resolves to a separate recording proxy.

use std::net::TcpListener;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::Duration;

use k8s_openapi::api::rbac::v1::ClusterRoleBinding;
use kube::Api;
use kube::api::{DeleteParams, Patch, PatchParams};
use serde_json::{Value, json};
use tokio::sync::Mutex;

use crate::outages::parts::alone;
use crate::support::proxy::Proxy;
use crate::support::world::World;
use crate::support::{eventually, kubernetes, log};

/// The lease duration: a standby replaces a dead leader within this time.
const LEASE: Duration = Duration::from_secs(15);

/// The resolution of the clock that measures a failover.
const TICK: Duration = Duration::from_millis(100);

/// The host name that resolves to each operator's own proxy.
const BROKER: &str = "broker.redrive.test";

/// The number of pipelines that are edited continuously.
const PIPELINES: usize = 4;

/// One operator replica, with its Kubernetes user and its proxy for the broker.
struct Place {
    user: String,
    kubeconfig: String,
    hosts: String,
    proxy: Proxy,
    health: String,
    process: Option<Child>,
}

impl Place {
    async fn new(world: &World, number: u8, port: u16) -> Self {
        let user = format!("{}-{number}", world.namespace);
        let (_, kubeconfig) = kubernetes::client_of(&user).await;
        let binding = json!({
            "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding",
            "metadata": {"name": user},
            "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "cluster-admin"},
            "subjects": [{"apiGroup": "rbac.authorization.k8s.io", "kind": "User", "name": user}],
        });
        let bindings = Api::<ClusterRoleBinding>::all(world.client.clone());
        bindings.patch(&user, &PatchParams::apply("redrive-tests"), &Patch::Apply(&binding)).await.unwrap();
        let address = format!("127.0.0.{}", 10 + number);
        let hosts = format!("{}/{user}.hosts", env!("CARGO_TARGET_TMPDIR"));
        std::fs::write(&hosts, format!("127.0.0.1 localhost\n{address} {BROKER}\n")).unwrap();
        let free = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        Self {
            user,
            kubeconfig: kubeconfig.expect("a cluster of hack/dev, which makes users"),
            hosts,
            proxy: Proxy::at(&format!("{address}:{port}"), &world.broker.address).await,
            health: free.to_string(),
            process: None,
        }
    }

    fn start(&mut self, world: &World) {
        let in_its_own_place = "mount --bind \"$0\" /etc/hosts && exec \"$@\"";
        let child = Command::new("unshare")
            .args(["--mount", "sh", "-c", in_its_own_place, &self.hosts, env!("CARGO_BIN_EXE_redrive")])
            .args(["controller", "--allow-local-brokers", "--watch-namespace", &world.namespace])
            .args(["--leader-elect", "--lease-name", &world.namespace, "--poll-interval", "10s"])
            .args(["--health-address", &self.health])
            .env("KUBECONFIG", &self.kubeconfig)
            .stdout(Stdio::null())
            .stderr(log::of_processes())
            .spawn();
        self.process = Some(child.expect("unshare of util-linux, and root"));
    }

    /// The body of `/readyz`, or an empty string if the operator does not respond.
    async fn says(&self) -> String {
        let client = reqwest::Client::builder().no_proxy().timeout(Duration::from_secs(1)).build().unwrap();
        let Ok(answer) = client.get(format!("http://{}/readyz", self.health)).send().await else {
            return String::new();
        };
        answer.text().await.unwrap_or_default().trim().to_owned()
    }

    fn signal(&self, signal: &str) {
        let process = self.process.as_ref().unwrap().id().to_string();
        assert!(Command::new("kill").args([signal, &process]).status().unwrap().success());
    }

    /// Waits until the process exits.
    async fn ended(&mut self) -> ExitStatus {
        let mut process = self.process.take().unwrap();
        let ended = tokio::task::spawn_blocking(move || process.wait().unwrap());
        tokio::time::timeout(Duration::from_secs(40), ended).await.expect("it ends").unwrap()
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        if let Some(process) = &mut self.process {
            let _ = process.kill();
            let _ = process.wait();
        }
    }
}

struct Three {
    places: Vec<Place>,
    /// The indexes of the leaders, in order.
    terms: Vec<usize>,
}

impl Three {
    fn leader(&self) -> usize {
        *self.terms.last().unwrap()
    }

    /// Waits for the next leader. Returns the time taken, measured in ticks so that a stall of the machine does not
    /// count.
    async fn next(&mut self, but: Option<usize>) -> Duration {
        let (mut ticks, places) = (0_u32, &self.places);
        let clock = async {
            for tick in 1.. {
                tokio::time::sleep(TICK).await;
                ticks = tick;
            }
        };
        let next = eventually("another one leads", async || {
            for (number, place) in places.iter().enumerate() {
                if Some(number) != but && place.says().await == "leads" {
                    return Ok(number);
                }
            }
            Err("nobody does".to_owned())
        });
        let leader = tokio::select! {
            leader = next => leader,
            () = clock => unreachable!("the clock never ends"),
        };
        self.terms.push(leader);
        ticks * TICK
    }

    /// Waits until the leader writes to the broker.
    async fn writes(&self) {
        let proxy = &self.places[self.leader()].proxy;
        let before = proxy.writes().len();
        eventually("the leader writes", async || {
            if proxy.writes().len() > before + PIPELINES { Ok(()) } else { Err("not yet".to_owned()) }
        })
        .await;
    }

    /// Waits until all other operators are standbys.
    async fn others_follow(&self) {
        for (number, place) in self.places.iter().enumerate().filter(|(number, _)| *number != self.leader()) {
            eventually(&format!("{number} follows"), async || match place.says().await.as_str() {
                "follows" => Ok(()),
                other => Err(other.to_owned()),
            })
            .await;
        }
    }

    /// The operators that wrote to the broker, in order, with consecutive writes of one operator merged.
    fn writers_on_the_broker(&self) -> Vec<usize> {
        let of = |(number, place): (usize, &Place)| {
            let writes = place.proxy.writes();
            writes.into_iter().map(move |write| (write.at, number)).collect::<Vec<_>>()
        };
        in_order(self.places.iter().enumerate().flat_map(of).collect())
    }

    /// Like [`Self::writers_on_the_broker`], for the API server and without writes to the Lease.
    fn writers_at_the_api_server(&self) -> Vec<usize> {
        let writes = log::audit_log().filter_map(|line| {
            let number = self.places.iter().position(|place| line.contains(&place.user))?;
            let call: Value = serde_json::from_str(&line).ok()?;
            let is_its = call["user"]["username"] == self.places[number].user.as_str();
            let verb = call["verb"].as_str().unwrap_or_default();
            let is_write = ["create", "update", "patch", "delete"].contains(&verb);
            let is_lease = call["objectRef"]["resource"] == "leases";
            let at = call["requestReceivedTimestamp"].as_str().unwrap_or_default().to_owned();
            (is_its && is_write && !is_lease).then_some((at, number))
        });
        in_order(writes.collect())
    }
}

fn in_order<T: Ord>(mut writes: Vec<(T, usize)>) -> Vec<usize> {
    writes.sort();
    let mut writers: Vec<usize> = writes.into_iter().map(|(_, number)| number).collect();
    writers.dedup();
    writers
}

/// Edits pipelines until the future is dropped, so that the leader always has something to write.
async fn edit(world: &World, editing: &Mutex<()>) {
    for turn in 1.. {
        let _editing = editing.lock().await;
        for number in 0..PIPELINES {
            let limit = json!({"source": {"queue": {"maxLength": 1_000 + turn}}});
            world.edit(&format!("p{number}"), limit).await;
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}

/// Ends successive leaders with SIGKILL, SIGSTOP and SIGTERM.
async fn through_it_all(three: &mut Three, world: &World, editing: &Mutex<()>) {
    three.writes().await;
    kill(three, world).await;
    stop(three, world, editing).await;
    let gone = three.leader();
    three.places[gone].signal("-TERM");
    let took = three.next(Some(gone)).await;
    println!("told to stop, it gives the Lease back: {took:?}");
    assert_eq!(three.places[gone].ended().await.code(), Some(0));
    three.writes().await;
}

/// After SIGKILL the Lease is not released and must expire.
async fn kill(three: &mut Three, world: &World) {
    let killed = three.leader();
    three.places[killed].signal("-KILL");
    three.places[killed].ended().await;
    let took = three.next(Some(killed)).await;
    println!("after kill -9: {took:?}");
    assert!(took < LEASE + Duration::from_secs(5), "{took:?}");
    three.writes().await;
    three.places[killed].start(world);
    three.others_follow().await;
}

/// Suspends the leader with SIGSTOP while edits arrive, and continues it once another operator leads. The leader is
/// idle at the signal, because no Lease can stop a write that has already passed the leadership check.
async fn stop(three: &mut Three, world: &World, editing: &Mutex<()>) {
    let (stopped, without_edits) = (three.leader(), editing.lock().await);
    for number in 0..PIPELINES {
        world.ready(&format!("p{number}")).await;
    }
    three.places[stopped].proxy.is_quiet().await;
    three.places[stopped].signal("-STOP");
    drop(without_edits);
    let took = three.next(Some(stopped)).await;
    println!("after SIGSTOP: {took:?}");
    assert!(took < LEASE + Duration::from_secs(5), "{took:?}");
    three.writes().await;
    three.places[stopped].signal("-CONT");
    let ended = three.places[stopped].ended().await;
    assert_eq!(ended.code(), Some(1), "it notices that it does not lead any more");
    three.writes().await;
    three.places[stopped].start(world);
    three.others_follow().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_the_leader_of_three_operators_writes() {
    let _alone = alone();
    let world = World::new("leaders").await;
    let port = TcpListener::bind("127.0.0.10:0").unwrap().local_addr().unwrap().port();
    let mut secret = world.secret();
    secret.insert("uri", format!("http://{BROKER}:{port}"));
    world.write_secret(&secret).await;
    let mut three = Three { places: Vec::new(), terms: Vec::new() };
    for number in 0..3 {
        let mut place = Place::new(&world, number, port).await;
        place.start(&world);
        three.places.push(place);
    }
    three.next(None).await;
    three.others_follow().await;
    for number in 0..PIPELINES {
        let spec = json!({"source": {"queue": {"name": format!("q{number}"), "maxLength": 1_000}}});
        world.create(world.manifest(&format!("p{number}"), spec)).await;
    }
    for number in 0..PIPELINES {
        world.ready(&format!("p{number}")).await;
    }
    let editing = Mutex::new(());
    tokio::select! {
        () = through_it_all(&mut three, &world, &editing) => {}
        () = edit(&world, &editing) => unreachable!("the loop of edits never ends"),
    }
    assert_eq!(three.writers_on_the_broker(), three.terms);
    // The audit log is written a moment later.
    eventually("the audit log tells the same", async || {
        let writers = three.writers_at_the_api_server();
        if writers == three.terms { Ok(()) } else { Err(format!("{writers:?} and not {:?}", three.terms)) }
    })
    .await;
    let bindings = Api::<ClusterRoleBinding>::all(world.client.clone());
    for place in &three.places {
        bindings.delete(&place.user, &DeleteParams::default()).await.unwrap();
    }
    drop(three);
    world.leave().await;
}
