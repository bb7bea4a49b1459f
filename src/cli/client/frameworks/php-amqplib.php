[declare] $arguments = new \PhpAmqpLib\Wire\AMQPTable([{arguments}]);
[declare] $channel->queue_declare("{queue}", false, true, false, false, false, $arguments);
[Managed] $channel->queue_declare("{queue}", true);

try {
    handle($msg->getBody());
    $msg->ack();
} catch (Throwable) { $msg->reject(false); }
