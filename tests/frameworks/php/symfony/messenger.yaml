framework:
    messenger:
        transports:
            async:
                dsn: '%env(MESSENGER_TRANSPORT_DSN)%'
                # <quickstart> 1 declaration
                # </quickstart>
                # <quickstart> 2
                # </quickstart>

        routing:
            'App\Order': async

services:
    # <quickstart> 3
    # </quickstart>
