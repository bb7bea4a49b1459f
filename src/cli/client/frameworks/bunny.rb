[declare] q = ch.queue("{queue}", durable: true, arguments: { {arguments} })
[Managed] q = ch.queue("{queue}", passive: true)

[plain] rescue StandardError
[plain]   ch.reject(delivery_info.delivery_tag)
[cause] rescue StandardError => error
[cause]   reported = report_failure(conn, delivery_info, metadata, payload, error)
[cause]   reported ? ch.ack(delivery_info.delivery_tag) : ch.reject(delivery_info.delivery_tag)
  raise
[cause]
[reporting]
[cause] # Returns whether the dead-letter queue has accepted a copy with the cause.
[cause] def report_failure(conn, delivery_info, metadata, payload, error)
[cause]   headers = (metadata.headers || {}).merge(
[cause]     'x-error-type' => error.class.name,
[cause]     'x-error-message' => error.message[0, 1000].b,
[cause]     'x-error-stack' => format_chain(error).b,
[direct]     'x-error-queue' => "{queue in code}",
[direct]     'x-original-exchange' => delivery_info.exchange,
[direct]     'x-original-routingKey' => delivery_info.routing_key,
[direct]     'CC' => [],
[cause]     'x-error-time' => Time.now.to_i
[cause]   )
[cause]   properties = metadata.to_hash.merge(headers: headers, expiration: nil, user_id: nil, timestamp: metadata.timestamp&.to_i)
[routed]   returned = false # The copy is returned unless this was the last attempt.
[direct]   returned = false # The copy is returned if the queue is missing.
[sample]   send_sample(conn, headers)
[cause]   publisher = conn.create_channel
[cause]   publisher.confirm_select
[routed]   # Bunny finds the exchange of a returned message by its binary name.
[routed]   exchange = publisher.headers("{failure exchange}".b, passive: true).on_return { returned = true }
[direct]   exchange = publisher.default_exchange.on_return { returned = true }
[routed]   exchange.publish(payload, **properties, routing_key: delivery_info.routing_key, persistent: true, mandatory: true)
[direct]   exchange.publish(payload, **properties, routing_key: "{dlq in code}", persistent: true, mandatory: true)
[cause]   publisher.wait_for_confirms && publisher.open? && !returned
[cause] rescue StandardError => failure
[cause]   warn "cannot report the failure: #{failure.inspect}"
[cause]   false
[cause] ensure
[cause]   publisher.close if publisher&.open?
[cause] end
[sample] # Sends the error without the message. A lost sample does no harm.
[sample] def send_sample(conn, headers)
[sample]   publisher = conn.create_channel
[sample]   exchange = publisher.fanout("{errors exchange}".b, passive: true)
[sample]   publisher.confirm_select
[sample]   exchange.publish('', headers: headers.select { |name, _| name.start_with?('x-error-') })
[sample]   publisher.wait_for_confirms
[sample] rescue StandardError
[sample]   nil
[sample] ensure
[sample]   publisher.close if publisher&.open?
[sample] end
[cause] # Returns the 2 outermost and 3 innermost exceptions, each shortened to its share of 4,000 characters.
[cause] def format_chain(error)
[cause]   chain = Enumerator.produce(error) { |link| link&.cause }.take(1000).compact.uniq
[cause]   chain.slice!(2...-3)
[cause]   share = 3900 / chain.size
[cause]   chain.map do |link|
[cause]     place, *frames = link.backtrace
[cause]     text = link.message[0, share / 2].force_encoding('UTF-8').scrub.sub(/$/, " (#{link.class})")
[cause]     (["#{place}: #{text}", *frames].join("\n\tfrom ") + "\n")[0, share].sub(/\n.*\z/, '')
[cause]   end.join("\n")
[cause] end
