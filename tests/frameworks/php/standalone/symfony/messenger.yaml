# Symfony's default retries, and a failure transport on the same broker.
framework:
    messenger:
        failure_transport: failed
        serializer:
            default_serializer: messenger.transport.native_php_serializer
        transports:
            async: '%env(MESSENGER_TRANSPORT_DSN)%'
            failed: '%env(AMQP_URL)%/failed'
        routing:
            'App\Order': async
