broker = dramatiq.get_broker()
declare_queue = broker._declare_queue
broker._declare_queue = lambda name: (
[declare]     broker.channel.queue_declare(name, durable=True, arguments={{arguments}})
[Managed]     broker.channel.queue_declare(name, passive=True)
    if name == "{queue}" else declare_queue(name))

@dramatiq.actor(queue_name="{queue}", max_retries=0)
