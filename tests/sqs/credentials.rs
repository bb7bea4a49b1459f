//! The credentials, the endpoints and the accounts of commands.

use redrive_testkit::sqs::{BROKER_URI, Effect, Injection, TestMessage};

use crate::orders::{Orders, UNATTENDED};
use crate::printed::Printed;

#[tokio::test]
async fn profile_and_endpoints_of_single_services_apply() {
    let orders = Orders::create().await;
    orders.sqs.create_function("resize").await;
    let event = TestMessage::new("{}")
        .attribute("RequestID", "1")
        .typed("ErrorCode", "Number", "200")
        .attribute("ErrorMessage", "failed");
    orders.sqs.send(orders.dlq, &[event]).await;

    let admin = orders.sqs.admin();
    let mut config = format!(
        "[profile shop]\naws_access_key_id = {}\naws_secret_access_key = {}\n",
        admin.access_key, admin.secret_key
    );
    config += "region = us-east-2\n";
    let file = orders.directory.path().join("config");
    std::fs::write(&file, config).unwrap();

    let mut command = orders.command("replay");
    command.args(UNATTENDED).args(["--to", "function:resize"]);
    command.env_remove("AWS_ACCESS_KEY_ID").env_remove("AWS_SECRET_ACCESS_KEY");
    Printed::of(&mut command).fails().has("no credentials could be loaded");

    command
        .env("AWS_CONFIG_FILE", file)
        .env("AWS_PROFILE", "shop")
        .env("AWS_ENDPOINT_URL", "http://127.0.0.1:0");
    for service in ["SQS", "STS", "LAMBDA"] {
        command.env(format!("AWS_ENDPOINT_URL_{service}"), orders.sqs.endpoint());
    }
    Printed::of(&mut command).succeeds();
    assert_eq!(orders.sqs.invocations("resize").await.len(), 1);
}

#[tokio::test]
async fn refusal_names_the_missing_action() {
    let mut orders = Orders::create().await;
    orders.dead_letter(&["a"]).await;
    let denied = Effect::Error { status: 400, code: "KmsAccessDenied" };
    orders.sqs.inject(Injection::new("ReceiveMessage", denied)).await;
    orders.run("inspect", &[]).fails().has("kms:Decrypt");

    orders.sqs.clear_injections().await;
    orders.log_in(&[("sqs:Get*", "*"), ("sqs:ChangeMessageVisibility", "*")]).await;
    orders.run("inspect", &[]).fails().has("it needs sqs:ReceiveMessage");
    Printed::of(orders.command("inspect").env("AWS_SECRET_ACCESS_KEY", "mistyped"))
        .fails()
        .has("refuses the credentials")
        .lacks("mistyped");
}

#[tokio::test]
async fn queue_of_another_account_is_never_taken_for_the_users_own() {
    let (own, other) = (Orders::create().await, Orders::create().await);
    own.dead_letter(&["own"]).await;
    other.sqs.delete_queue(other.dlq).await;

    Printed::of(&mut own.redrive(&["inspect", "--queue", &other.sqs.arn(own.dlq)])).fails();
    assert_eq!(own.sqs.count_requests("ReceiveMessage").await, 0);
    let broker = format!("{BROKER_URI}/{}", other.sqs.account());
    Printed::of(&mut own.redrive(&["status", "--broker", &broker])).fails().has("lists only the user's own");
}
