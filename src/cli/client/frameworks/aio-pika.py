[declare] queue = await channel.declare_queue("{queue}", durable=True, arguments={{arguments}})
[Managed] queue = await channel.get_queue("{queue}")

try:
    async with message.process():
        handle(message.body)
except Exception as error:
    print(f"rejected: {error!r}")
