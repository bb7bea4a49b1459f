from kombu import Queue
[declare] app.conf.task_queues = [Queue("{queue}", queue_arguments={{arguments}})]
[Managed] app.conf.task_queues = [Queue("{queue}", queue_arguments={{arguments}}, no_declare=True)]
app.conf.task_default_queue = "{queue}"

app.conf.task_acks_late = True
app.conf.task_acks_on_failure_or_timeout = False
[cause]
[reporting]
[cause] import logging, re, time
[cause] import amqp
[cause] from celery.worker.request import Request
[cause] def report_failure(connection, message, error, stack):
[cause]     """Returns whether the dead-letter queue has accepted a copy with the cause."""
[cause]     try:
[cause]         headers = {
[cause]             **message.headers,
[cause]             "x-error-type": type(error).__name__,
[cause]             "x-error-message": str(error)[:1000],
[cause]             "x-error-stack": shorten_chain(stack),
[direct]             "x-error-queue": "{queue in code}",
[direct]             "x-original-exchange": message.delivery_info["exchange"],
[direct]             "x-original-routingKey": message.delivery_info["routing_key"],
[direct]             "CC": [],
[cause]             "x-error-time": int(time.time()),
[cause]         }
[cause]         headers.pop("compression", None)  # kombu has decompressed the body.
[cause]         changes = {"application_headers": headers, "delivery_mode": 2, "expiration": None, "user_id": None}
[cause]         copy = amqp.Message(message.body, **(message.properties | changes))
[sample]         send_sample(connection, headers)
[cause]         with connection.clone() as publisher:
[cause]             publisher.channel().basic_publish_confirm(
[routed]                 copy, "{failure exchange}", message.delivery_info["routing_key"], mandatory=True, timeout=10)
[direct]                 copy, "", "{dlq in code}", mandatory=True, timeout=10)
[cause]         return True
[cause]     except Exception as failure:
[routed]         if getattr(failure, "reply_code", None) != 312:  # NO_ROUTE: this was not the last attempt.
[direct]         if getattr(failure, "reply_code", None) != 312:  # NO_ROUTE: the queue is missing.
[cause]             logging.exception("cannot report the failure")
[cause]         return False
[sample] def send_sample(connection, headers):
[sample]     """Sends the error without the message. A lost sample does no harm."""
[sample]     error = {name: value for name, value in headers.items() if name.startswith("x-error-")}
[sample]     try:
[sample]         with connection.clone() as publisher:
[sample]             sample = amqp.Message(b"", application_headers=error)
[sample]             publisher.channel().basic_publish_confirm(sample, "{errors exchange}", "", timeout=2)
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
[cause] class ReportingRequest(Request):
[cause]     failure = None
[cause]     def on_failure(self, exc_info, *args, **kwargs):
[cause]         self.failure = (getattr(exc_info.exception, "exc", exc_info.exception), exc_info.traceback)
[cause]         super().on_failure(exc_info, *args, **kwargs)
[cause]     def reject(self, requeue=False):
[cause]         if self.failure and not requeue and not self.acknowledged:
[cause]             if report_failure(self.app.connection_for_read(), self.message, *self.failure):
[cause]                 return self.acknowledge()
[cause]         super().reject(requeue)
[cause]
[cause] @app.task(Request=ReportingRequest)
