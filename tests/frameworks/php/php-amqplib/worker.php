<?php
// A worker as in RabbitMQ's tutorial on work queues.

require_once __DIR__ . '/vendor/autoload.php';
use PhpAmqpLib\Connection\AMQPStreamConnection;

// <quickstart> 3
// </quickstart>

class InvalidOrder extends Exception
{
}

function handle($body)
{
    echo "GOT $body\n";
    if (str_starts_with($body, 'bad') && !getenv('REPAIRED')) {
        throw new InvalidOrder("can't handle $body", 0, new \Error(str_repeat('no stock ', 999)));
    }
}

$connection = new AMQPStreamConnection(
    getenv('AMQP_HOST'), getenv('AMQP_PORT'), getenv('AMQP_USER'), getenv('AMQP_PASSWORD'), getenv('AMQP_VHOST')
);
$channel = $connection->channel();
// <quickstart> 1 declaration
$channel->queue_declare('orders.queue', false, true, false, false);
// </quickstart>

$callback = function ($msg) {
    // <quickstart> 2
    handle($msg->getBody());
    $msg->ack();
    // </quickstart>
};

$channel->basic_qos(null, 1, false);
$channel->basic_consume('orders.queue', '', false, false, false, false, $callback);
$channel->consume();
