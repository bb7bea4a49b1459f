[declare] channel.queue_declare("{queue}", durable=True, arguments={{arguments}})
[Managed] channel.queue_declare("{queue}", passive=True)

try:
    handle(body)
except Exception:
    return channel.basic_reject(method.delivery_tag, requeue=False)
channel.basic_ack(method.delivery_tag)
