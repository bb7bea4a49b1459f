[declare] q = ch.queue("{queue}", durable: true, arguments: { {arguments} })
[Managed] q = ch.queue("{queue}", passive: true)

rescue StandardError
  ch.reject(delivery_info.delivery_tag)
  raise
