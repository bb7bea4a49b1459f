# Provokes faults in Ruby libraries.
%w[csv json net/http ostruct ./report].each { |library| require library }

def get(service, path, status) = Net::HTTP.get_response(URI(ENV[service] + path), 'respond' => status).value
def subscribe(order) = get('MAIL', "/subscribers/#{order.id}", '200')
def unsubscribe(order) = get('MAIL', "/removals/#{order.id}", '200')
def refuse(reason) = raise(reason)

{
  'plain csv' => ->(o) { CSV.parse("#{"a,b\n" * o.index}#{o.id},\"#{o.name}") },
  'plain float' => ->(o) { Float("#{o.id} EUR") },
  'plain uri' => ->(o) { URI("/search?/#{o.name}#a b") },
  'status payment-required' => ->(o) { get('API', "/lists/#{o.id}", '402') },
  'status unprocessable' => ->(o) { get('API', "/lists/#{o.id}", '422') },
  'outage mail-down' => ->(o) { o.index.odd? ? subscribe(o) : unsubscribe(o) },
  'word consent' => ->(o) { refuse("#{o.name} has not agreed to newsletters") },
  'language expired' => ->(o) { refuse("쿠폰 #{o.id}번이 만료되었습니다") },
  'language used' => ->(o) { refuse("쿠폰 #{o.id}번은 이미 사용되었습니다") }
}.each do |label, handler|
  JSON.parse(ENV['ORDERS'], object_class: OpenStruct).each do |order|
    handler.call(order)
  rescue StandardError => e
    puts JSON.generate([label, e.class.name, e.message, format_chain(e)])
  end
end
