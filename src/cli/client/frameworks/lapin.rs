[declare] let mut arguments = FieldTable::default();
[declare] {arguments}
[declare] channel.queue_declare("{queue}".into(), QueueDeclareOptions::durable(), arguments).await?;
[Managed] let options = QueueDeclareOptions { passive: true, ..Default::default() };
[Managed] channel.queue_declare("{queue}".into(), options, FieldTable::default()).await?;

[plain] if handle(&delivery.data).is_err() {
[cause] if let Err(error) = handle(&delivery.data)
[cause]     && !report_failure(&conn, &delivery, &error).await.unwrap_or(false)
[cause] {
    delivery.reject(BasicRejectOptions::default()).await?;
}
[cause]
[reporting]
[cause] /// Returns whether the dead-letter queue has accepted a copy with the cause.
[cause] async fn report_failure<E: std::fmt::Display>(
[cause]     conn: &lapin::Connection,
[cause]     delivery: &lapin::message::Delivery,
[cause]     error: &E,
[cause] ) -> lapin::Result<bool> {
[cause]     use lapin::types::AMQPValue::{LongLongInt, LongString};
[cause]     let old = &delivery.properties;
[cause]     let now = std::time::UNIX_EPOCH.elapsed().unwrap_or_default();
[cause]     let mut headers = old.headers().clone().unwrap_or_default();
[cause]     headers.insert("x-error-type".into(), LongString(std::any::type_name::<E>().into()));
[cause]     headers.insert("x-error-message".into(), LongString(format!("{:.1000}", error.to_string()).into()));
[direct]     headers.insert("x-error-queue".into(), LongString("{queue in code}".into()));
[direct]     headers.insert("x-original-exchange".into(), LongString(delivery.exchange.as_str().into()));
[direct]     headers.insert("x-original-routingKey".into(), LongString(delivery.routing_key.as_str().into()));
[direct]     headers.insert("CC".into(), lapin::types::AMQPValue::FieldArray(Default::default()));
[cause]     headers.insert("x-error-time".into(), LongLongInt(now.as_secs() as i64));
[sample]     // A sample has only the error, and a lost one does no harm.
[sample]     let error = headers.inner().iter().filter(|(name, _)| name.as_str().starts_with("x-error-"));
[sample]     let error: std::collections::BTreeMap<_, _> = error.map(|(name, value)| (name.clone(), value.clone())).collect();
[sample]     if let Ok(sampler) = conn.create_channel().await {
[sample]         let sample = lapin::BasicProperties::default().with_headers(error.into());
[sample]         let _ = sampler.confirm_select(Default::default()).await;
[sample]         if let Ok(confirmation) = sampler.basic_publish("{errors exchange}".into(), "".into(), Default::default(), &[], sample).await {
[sample]             let _ = confirmation.await; // Otherwise a late refusal can close the next channel.
[sample]         }
[sample]         let _ = sampler.close(200, "OK".into()).await;
[sample]     }
[cause]     // lapin can't remove user_id and expiration, so the other properties are copied.
[cause]     let mut new = lapin::BasicProperties::default().with_headers(headers).with_delivery_mode(2);
[cause]     if let Some(value) = old.content_type() { new = new.with_content_type(value.clone()); }
[cause]     if let Some(value) = old.content_encoding() { new = new.with_content_encoding(value.clone()); }
[cause]     if let Some(value) = old.message_id() { new = new.with_message_id(value.clone()); }
[cause]     if let Some(value) = old.correlation_id() { new = new.with_correlation_id(value.clone()); }
[cause]     if let Some(value) = old.reply_to() { new = new.with_reply_to(value.clone()); }
[cause]     if let Some(value) = old.kind() { new = new.with_type(value.clone()); }
[cause]     if let Some(value) = old.app_id() { new = new.with_app_id(value.clone()); }
[cause]     if let Some(value) = old.priority() { new = new.with_priority(*value); }
[cause]     if let Some(value) = old.timestamp() { new = new.with_timestamp(*value); }
[cause]     let publisher = conn.create_channel().await?;
[cause]     publisher.confirm_select(ConfirmSelectOptions::default()).await?;
[cause]     let options = BasicPublishOptions { mandatory: true, ..Default::default() };
[routed]     let routing_key = delivery.routing_key.clone();
[direct]     let routing_key = "{dlq in code}".into();
[cause]     let published = publisher.basic_publish("{failure exchange}".into(), routing_key, options, &delivery.data, new);
[routed]     // The copy is returned unless this was the last attempt.
[direct]     // The copy is returned if the queue is missing.
[cause]     Ok(matches!(published.await?.await?, lapin::Confirmation::Ack(None)))
[cause] }
