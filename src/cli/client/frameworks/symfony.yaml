[declare] options: {queues: {"{queue}": {arguments: {{arguments}}}}}
[Managed] options: {queues: {"{queue}": ~}, auto_setup: false}

retry_strategy: {max_retries: 0}
[cause]
[cause] App\ReportFailure: {decorates: messenger.bus.default, arguments: ["@.inner"]}
[cause]
[cause] use Symfony\Component\Messenger\Bridge\Amqp\Transport\{AmqpReceivedStamp, Connection};
[cause] use Symfony\Component\Messenger\Envelope;
[cause] use Symfony\Component\Messenger\Exception\HandlerFailedException;
[cause] use Symfony\Component\Messenger\MessageBusInterface;
[cause] class ReportFailure implements MessageBusInterface
[cause] {
[cause]     public function __construct(private MessageBusInterface $bus) {}
[cause]     public function dispatch(object $message, array $stamps = []): Envelope
[cause]     {
[cause]         try {
[cause]             return $this->bus->dispatch($message, $stamps);
[cause]         } catch (HandlerFailedException $error) {
[cause]             $envelope = $error->getEnvelope();
[cause]             $stamp = $envelope->last(AmqpReceivedStamp::class);
[cause]             $isFromWorkQueue = $stamp?->getQueueName() === "{queue in code}";
[cause]             return $isFromWorkQueue && $this->report($stamp->getAmqpEnvelope(), $error->getPrevious()) ? $envelope : throw $error;
[cause]         }
[cause]     }
[cause]     // Returns whether the dead-letter queue has accepted a copy with the cause.
[cause]     private function report(\AMQPEnvelope $message, \Throwable $error): bool
[cause]     {
[cause]         $headers = [
[cause]             'x-error-type' => $error::class,
[cause]             'x-error-message' => mb_substr($error->getMessage(), 0, 1000),
[cause]             'x-error-stack' => $this->formatChain($error),
[cause]             'x-error-time' => time(),
[cause]         ] + $message->getHeaders();
[cause]         $properties = array_filter([
[cause]             'headers' => $headers, 'delivery_mode' => 2, 'priority' => $message->getPriority(),
[cause]             'content_type' => $message->getContentType(), 'content_encoding' => $message->getContentEncoding(),
[cause]             'message_id' => $message->getMessageId(), 'correlation_id' => $message->getCorrelationId(),
[cause]             'reply_to' => $message->getReplyTo(), 'type' => $message->getType(),
[cause]             'app_id' => $message->getAppId(), 'timestamp' => $message->getTimestamp(),
[cause]         ], fn ($value) => !in_array($value, [null, '', 0], true));
[sample]         $this->sendSample($headers);
[cause]         $confirmed = $returned = false;
[cause]         try {
[cause]             $publisher = Connection::fromDsn($_SERVER['MESSENGER_TRANSPORT_DSN'])->channel();
[cause]             $publisher->confirmSelect();
[cause]             // A callback that returns false ends the wait. The copy is returned unless this was the last attempt.
[cause]             $publisher->setConfirmCallback(function () use (&$confirmed) { $confirmed = true; return false; }, fn () => false);
[cause]             $publisher->setReturnCallback(function () use (&$returned) { $returned = true; return false; });
[cause]             $exchange = new \AMQPExchange($publisher);
[cause]             $exchange->setName("{failure exchange}");
[cause]             $exchange->publish((string) $message->getBody(), $message->getRoutingKey(), \AMQP_MANDATORY, $properties);
[cause]             $publisher->waitForConfirm(10);
[cause]         } catch (\Throwable $failure) {
[cause]             error_log("cannot report the failure: {$failure->getMessage()}");
[cause]         } finally {
[cause]             ($publisher ?? null)?->getConnection()->disconnect();
[cause]         }
[cause]         return $confirmed && !$returned;
[cause]     }
[sample]     // Sends the error without the message. A lost sample does no harm.
[sample]     private function sendSample(array $headers): void
[sample]     {
[sample]         $error = array_filter($headers, fn ($name) => str_starts_with($name, 'x-error-'), ARRAY_FILTER_USE_KEY);
[sample]         try {
[sample]             $publisher = Connection::fromDsn($_SERVER['MESSENGER_TRANSPORT_DSN'])->channel();
[sample]             $exchange = new \AMQPExchange($publisher);
[sample]             $exchange->setName("{errors exchange}");
[sample]             $exchange->publish('', '', \AMQP_NOPARAM, ['headers' => $error]);
[sample]             $publisher->getConnection()->disconnect();
[sample]         } catch (\Throwable) {
[sample]         }
[sample]     }
[cause]     // Returns the 2 outermost and 3 innermost exceptions, each shortened to its share of 4,000 characters.
[cause]     private function formatChain(\Throwable $error): string
[cause]     {
[cause]         for ($chain = []; $error && !in_array($error, $chain, true); $error = $error->getPrevious()) $chain[] = $error;
[cause]         array_splice($chain, 2, -3);
[cause]         $share = intdiv(3900, count($chain));
[cause]         return implode("\n\nNext ", array_map(function ($link) use ($share) {
[cause]             $text = mb_substr($link::class . ": {$link->getMessage()}", 0, intdiv($share, 2));
[cause]             $text .= " in {$link->getFile()}:{$link->getLine()}\nStack trace:\n{$link->getTraceAsString()}\n";
[cause]             return preg_replace('/\n.*\z/', '', mb_substr($text, 0, $share));
[cause]         }, array_reverse($chain)));
[cause]     }
[cause] }
[direct] # Symfony records the error itself in each message that it sends to a failure transport.
[direct] # The queue of this transport must be "{dlq}".
[direct] failure_transport: failed
