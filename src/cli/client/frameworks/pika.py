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
[cause] import logging, re, time, traceback
[cause] def report_failure(parameters, method, properties, body, error):
[cause]     """Returns whether the dead-letter queue has accepted a copy with the cause."""
[cause]     try:
[cause]         properties.headers = {
[cause]             **(properties.headers or {}),
[cause]             "x-error-type": type(error).__name__,
[cause]             "x-error-message": str(error)[:1000],
[cause]             "x-error-stack": shorten_chain("".join(traceback.format_exception(error))),
[direct]             "x-error-queue": "{queue in code}",
[direct]             "x-original-exchange": method.exchange,
[direct]             "x-original-routingKey": method.routing_key,
[direct]             "CC": [],
[cause]             "x-error-time": int(time.time()),
[cause]         }
[cause]         properties.expiration = properties.user_id = None
[cause]         properties.delivery_mode = 2
[cause]         with pika.BlockingConnection(parameters) as connection, connection.channel() as publisher:
[sample]             send_sample(connection, properties.headers)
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
[sample] def send_sample(connection, headers):
[sample]     """Sends the error without the message. A lost sample does no harm."""
[sample]     error = {name: value for name, value in headers.items() if name.startswith("x-error-")}
[sample]     try:
[sample]         with connection.channel() as publisher:
[sample]             publisher.basic_publish("{errors exchange}", "", b"", pika.BasicProperties(headers=error))
[sample]     except Exception:
[sample]         logging.debug("cannot send the sample", exc_info=True)
[cause] def shorten_chain(stack):
[cause]     """Returns the 2 outermost and 3 innermost exceptions, each shortened to its share of 4,000 characters."""
[cause]     parts = re.split(r"(\n\n(?:The above exception|During handling of) .{1,60}:\n\n)", stack)
[cause]     del parts[6:-3]
[cause]     share = 3600 // len(parts[::2])
[cause]     def shorten(part):
[cause]         frames, text = re.match(r"((?:Traceback .*\n| .*\n)*)([\s\S]*)", part).groups()
[cause]         lines = re.findall(r"(?m)^(?! {4,}[^ |+]).{1,200}", frames) + [text[:share // 3]]  # without source code
[cause]         while len("\n".join(lines)) > share:
[cause]             middle = len(lines) // 2
[cause]             lines[middle - 1:middle + 1] = ["  ..."]
[cause]         return "\n".join(lines)
[cause]     return "".join(shorten(part) if len(part) > share else part for part in parts)
