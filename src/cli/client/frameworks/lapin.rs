[declare] let mut arguments = FieldTable::default();
[declare] {arguments}
[declare] channel.queue_declare("{queue}".into(), QueueDeclareOptions::durable(), arguments).await?;
[Managed] let options = QueueDeclareOptions { passive: true, ..Default::default() };
[Managed] channel.queue_declare("{queue}".into(), options, FieldTable::default()).await?;

if handle(&delivery.data).is_err() {
    delivery.reject(BasicRejectOptions::default()).await?;
}
