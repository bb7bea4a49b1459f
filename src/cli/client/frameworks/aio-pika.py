[declare] queue = await channel.declare_queue("{queue}", durable=True, arguments={{arguments}})
[Managed] queue = await channel.get_queue("{queue}")

try:
[plain]     async with message.process():
[plain]         handle(message.body)
[plain] except Exception as error:
[plain]     print(f"rejected: {error!r}")
[cause]     handle(message.body)
[cause] except Exception as error:
[cause]     reported = await report_failure(connection, message, error)
[cause]     await (message.ack() if reported else message.reject(requeue=False))
[cause] else:
[cause]     await message.ack()
[cause]
[reporting]
[cause] import logging, re, time, traceback
[cause] import aio_pika
[cause] async def report_failure(connection, message, error):
[cause]     """Returns whether the dead-letter queue has accepted a copy with the cause."""
[cause]     try:
[cause]         message.headers = {
[cause]             **message.headers,
[cause]             "x-error-type": type(error).__name__,
[cause]             "x-error-message": str(error)[:1000],
[cause]             "x-error-stack": shorten_chain("".join(traceback.format_exception(error))),
[direct]             "x-error-queue": "{queue in code}",
[direct]             "x-original-exchange": message.exchange,
[direct]             "x-original-routingKey": message.routing_key,
[direct]             "CC": [],
[cause]             "x-error-time": int(time.time()),
[cause]         }
[cause]         message.expiration = message.user_id = None
[cause]         message.delivery_mode = aio_pika.DeliveryMode.PERSISTENT
[sample]         await send_sample(connection, message.headers)
[cause]         async with connection.channel(on_return_raises=True) as publisher:
[routed]             exchange = await publisher.get_exchange("{failure exchange}", ensure=False)
[direct]             exchange = publisher.default_exchange
[routed]             await exchange.publish(message, message.routing_key, mandatory=True, timeout=10)
[direct]             await exchange.publish(message, "{dlq in code}", mandatory=True, timeout=10)
[cause]         return True
[cause]     except aio_pika.exceptions.PublishError:
[routed]         pass  # This was not the last attempt.
[direct]         pass  # The queue is missing.
[cause]     except Exception:
[cause]         logging.exception("cannot report the failure")
[cause]     return False
[sample] async def send_sample(connection, headers):
[sample]     """Sends the error without the message. A lost sample does no harm."""
[sample]     error = {name: value for name, value in headers.items() if name.startswith("x-error-")}
[sample]     try:
[sample]         async with connection.channel() as publisher:
[sample]             exchange = await publisher.get_exchange("{errors exchange}", ensure=False)
[sample]             await exchange.publish(aio_pika.Message(b"", headers=error), "", mandatory=False, timeout=2)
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
