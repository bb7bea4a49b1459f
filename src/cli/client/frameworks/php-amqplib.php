[declare] $arguments = new \PhpAmqpLib\Wire\AMQPTable([{arguments}]);
[declare] $channel->queue_declare("{queue}", false, true, false, false, false, $arguments);
[Managed] $channel->queue_declare("{queue}", true);

try {
    handle($msg->getBody());
    $msg->ack();
[plain] } catch (Throwable) { $msg->reject(false); }
[cause] } catch (Throwable $error) {
[cause]     reportFailure($msg, $error) ? $msg->ack() : $msg->reject(false);
[cause] }
[cause]
[reporting]
[cause] // Returns whether the dead-letter queue has accepted a copy with the cause.
[cause] function reportFailure(\PhpAmqpLib\Message\AMQPMessage $msg, \Throwable $error): bool
[cause] {
[cause]     try {
[cause]         $headers = $msg->get_properties()['application_headers'] ?? new \PhpAmqpLib\Wire\AMQPTable();
[cause]         $headers->set('x-error-type', $error::class);
[cause]         $headers->set('x-error-message', mb_substr($error->getMessage(), 0, 1000));
[cause]         $headers->set('x-error-stack', formatChain($error));
[direct]         $headers->set('x-error-queue', "{queue in code}");
[direct]         $headers->set('x-original-exchange', $msg->getExchange());
[direct]         $headers->set('x-original-routingKey', $msg->getRoutingKey());
[direct]         unset($headers['CC']);
[cause]         $headers->set('x-error-time', time());
[cause]         $properties = ['application_headers' => $headers, 'delivery_mode' => 2] + $msg->get_properties();
[cause]         unset($properties['expiration'], $properties['user_id']);
[cause]         $copy = new \PhpAmqpLib\Message\AMQPMessage($msg->getBody(), $properties);
[sample]         sendSample($msg->getChannel()->getConnection(), $headers->getNativeData());
[cause]         $accepted = true;
[cause]         $refuse = function () use (&$accepted) { $accepted = false; };
[cause]         $publisher = $msg->getChannel()->getConnection()->channel();
[cause]         $publisher->confirm_select();
[cause]         $publisher->set_nack_handler($refuse);
[routed]         $publisher->set_return_listener($refuse); // The copy is returned unless this was the last attempt.
[direct]         $publisher->set_return_listener($refuse); // The copy is returned if the queue is missing.
[routed]         $publisher->basic_publish($copy, "{failure exchange}", $msg->getRoutingKey(), mandatory: true);
[direct]         $publisher->basic_publish($copy, "", "{dlq in code}", mandatory: true);
[cause]         $publisher->wait_for_pending_acks_returns(10);
[cause]         return $accepted;
[cause]     } catch (\Throwable $failure) {
[cause]         error_log("cannot report the failure: {$failure->getMessage()}");
[cause]         return false;
[cause]     } finally {
[cause]         ($publisher ?? null)?->close();
[cause]     }
[cause] }
[sample] // Sends the error without the message. A lost sample does no harm.
[sample] function sendSample(\PhpAmqpLib\Connection\AbstractConnection $connection, array $headers): void
[sample] {
[sample]     $error = array_filter($headers, fn ($name) => str_starts_with($name, 'x-error-'), ARRAY_FILTER_USE_KEY);
[sample]     try {
[sample]         $sample = new \PhpAmqpLib\Message\AMQPMessage('', ['application_headers' => new \PhpAmqpLib\Wire\AMQPTable($error)]);
[sample]         $publisher = $connection->channel();
[sample]         $publisher->confirm_select();
[sample]         $publisher->basic_publish($sample, "{errors exchange}");
[sample]         $publisher->wait_for_pending_acks(2);
[sample]         $publisher->close();
[sample]     } catch (\Throwable) {
[sample]     }
[sample] }
[cause] // Returns the 2 outermost and 3 innermost exceptions, each shortened to its share of 4,000 characters.
[cause] function formatChain(\Throwable $error): string
[cause] {
[cause]     for ($chain = []; $error && !in_array($error, $chain, true); $error = $error->getPrevious()) $chain[] = $error;
[cause]     array_splice($chain, 2, -3);
[cause]     $share = intdiv(3900, count($chain));
[cause]     return implode("\n\nNext ", array_map(function ($link) use ($share) {
[cause]         $text = mb_substr($link::class . ": {$link->getMessage()}", 0, intdiv($share, 2));
[cause]         $text .= " in {$link->getFile()}:{$link->getLine()}\nStack trace:\n{$link->getTraceAsString()}\n";
[cause]         return preg_replace('/\n.*\z/', '', mb_substr($text, 0, $share));
[cause]     }, array_reverse($chain)));
[cause] }
