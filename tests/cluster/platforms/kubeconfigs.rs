//! Other ways to reach the API server: a SOCKS5 proxy, an OIDC provider, and a connection that fails during a response.

use std::sync::{Arc, OnceLock};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use redrive_testkit::authority::{Authority, server_config};
use redrive_testkit::fake::{Answer, Fake};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};

use super::file;
use crate::inspect::run;
use crate::support::kubectl;
use crate::support::world::World;

/// The errors of `redrive suspend` with an edited copy of the tests' kubeconfig.
async fn suspend(world: &World, edit: impl FnOnce(&mut Value), variables: &[(&str, &str)]) -> String {
    let config = kubectl::say(&["config", "view", "--minify", "--flatten", "-ojson"]);
    let mut config: Value = serde_json::from_str(&config).unwrap();
    edit(&mut config);
    let path = file(world, "kubeconfig", &config.to_string());
    run(&["suspend", "none", "-n", &world.namespace, "--kubeconfig", &path], variables).await.2
}

/// RFC 1928, without authentication, for IPv4.
async fn serve_socks(mut client: TcpStream) {
    let mut greeting = [0; 3];
    client.read_exact(&mut greeting).await.unwrap();
    assert_eq!(greeting, [5, 1, 0]);
    client.write_all(&[5, 0]).await.unwrap();
    let mut request = [0; 8];
    client.read_exact(&mut request).await.unwrap();
    let [5, 1, 0, 1, address @ ..] = request else { panic!("{request:?}") };
    let port = client.read_u16().await.unwrap();
    let mut server = TcpStream::connect((std::net::Ipv4Addr::from(address), port)).await.unwrap();
    client.write_all(&[5, 0, 0, 1, 0, 0, 0, 0, 0, 0]).await.unwrap();
    let _ = copy_bidirectional(&mut client, &mut server).await;
}

#[tokio::test]
async fn the_api_server_is_reached_through_socks5() {
    let world = World::new("socks").await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let proxy = format!("socks5://{}", listener.local_addr().unwrap());
    let served = tokio::spawn(async move { serve_socks(listener.accept().await.unwrap().0).await });
    let err =
        suspend(&world, |config| config["clusters"][0]["cluster"]["proxy-url"] = json!(proxy), &[]).await;
    assert!(err.contains("\"none\" not found"), "{err}");
    served.await.unwrap();
    world.leave().await;
}

/// The provider hands out the token of a service account, which the API server accepts.
#[tokio::test]
async fn an_expired_oidc_token_is_refreshed() {
    let world = World::new("oidc").await;
    kubectl::say(&["create", "serviceaccount", "ann", "-n", &world.namespace]);
    let token = kubectl::say(&["create", "token", "ann", "-n", &world.namespace]);
    let (authority, issuer) = (Authority::new(), Arc::new(OnceLock::<String>::new()));
    let known = issuer.clone();
    let provider =
        Fake::https(server_config(&authority.sign("127.0.0.1"), None), move |_, path| match path {
            "/token" => Answer::json(200, &json!({"id_token": token.trim()}).to_string()),
            _ => Answer::json(
                200,
                &json!({"token_endpoint": format!("{}/token", known.get().unwrap())}).to_string(),
            ),
        });
    let expired = format!("e30.{}.e30", URL_SAFE_NO_PAD.encode(r#"{"exp": 1}"#));
    let user = json!({"auth-provider": {"name": "oidc", "config": {
        "idp-issuer-url": issuer.get_or_init(|| format!("https://{}", provider.address)),
        "client-id": "kubernetes", "client-secret": "secret", "refresh-token": "refresh", "id-token": expired,
    }}});
    let trusted = file(&world, "ca.crt", &authority.pem());
    let err =
        suspend(&world, |config| config["users"][0]["user"] = user, &[("SSL_CERT_FILE", &trusted)]).await;
    assert!(err.contains(&format!("system:serviceaccount:{}:ann", world.namespace)), "{err}");
    world.leave().await;
}

#[tokio::test]
async fn incomplete_api_server_response_times_out() {
    let world = World::new("half").await;
    let server = Fake::http(|_, _| Answer::Half(json!({"kind": "DlqReplay", "metadata": {}}).to_string()));
    let cluster = json!({"server": format!("http://{}", server.address)});
    let err = suspend(&world, |config| config["clusters"][0]["cluster"] = cluster, &[]).await;
    assert!(err.contains("data was not received within"), "{err}");
    world.leave().await;
}
