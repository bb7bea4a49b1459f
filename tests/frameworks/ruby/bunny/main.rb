# A consumer as in the quick start of Bunny's README.

require 'bunny'

$stdout.sync = true

# <quickstart> 3
# </quickstart>

class InvalidOrder < StandardError; end

def handle(payload)
  puts "GOT #{payload}"
  return unless payload.start_with?('bad') && !ENV['REPAIRED']

  raise InvalidOrder, "can't handle #{payload}", cause: KeyError.new('no stock ' * 999)
end

conn = Bunny.new(ENV['AMQP_URL'])
conn.start

ch = conn.create_channel
# <quickstart> 1 declaration
q  = ch.queue('orders.queue', durable: true)
# </quickstart>
q.subscribe(manual_ack: true, block: true) do |delivery_info, metadata, payload|
  handle(payload)
  ch.ack(delivery_info.delivery_tag)
# <quickstart> 2
# </quickstart>
end
