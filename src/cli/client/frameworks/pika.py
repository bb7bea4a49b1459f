[declare] channel.queue_declare("{queue}", durable=True, arguments={{arguments}})
[Managed] channel.queue_declare("{queue}", passive=True)

try:
    handle(body)
[plain] except Exception:
[plain]     return channel.basic_reject(method.delivery_tag, requeue=False)
[cause] except Exception as error:
[cause]     if not report_failure(parameters, method, properties, body, error):
[cause]         return channel.basic_reject(method.delivery_tag, requeue=False)
channel.basic_ack(method.delivery_tag)
[cause]
[reporting]
[cause] import logging, time, traceback
[cause] def report_failure(parameters, method, properties, body, error):
[cause]     """Returns whether the dead-letter queue has accepted a copy with the cause."""
[cause]     try:
[cause]         properties.headers = {
[cause]             **(properties.headers or {}),
[cause]             "x-error-type": type(error).__name__,
[cause]             "x-error-message": str(error)[:1000],
[cause]             "x-error-stack": "".join(traceback.format_exception(error))[-4000:],
[direct]             "x-error-queue": "{queue in code}",
[direct]             "x-original-exchange": method.exchange,
[direct]             "x-original-routingKey": method.routing_key,
[direct]             "CC": [],
[cause]             "x-error-time": int(time.time()),
[cause]         }
[cause]         properties.expiration = properties.user_id = None
[cause]         properties.delivery_mode = 2
[cause]         with pika.BlockingConnection(parameters) as connection, connection.channel() as publisher:
[cause]             publisher.confirm_delivery()
[routed]             publisher.basic_publish("{failure exchange}", method.routing_key, body, properties, mandatory=True)
[direct]             publisher.basic_publish("", "{dlq in code}", body, properties, mandatory=True)
[cause]         return True
[cause]     except pika.exceptions.UnroutableError:
[routed]         pass  # This was not the last attempt.
[direct]         pass  # The queue is missing.
[cause]     except Exception:
[cause]         logging.exception("cannot report the failure")
[cause]     return False
