# Names that the broker, its management API or AMQP can't take.
case: the resource's name is too long
base: pipeline
manifest: {metadata: {name: nnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnn}}
refused:
  - '<nil>: metadata.name is longer than 63 characters: shorten it'
---
case: an empty name
base: pipeline
manifest: {spec: {source: {queue: {name: ""}}}}
refused:
  - 'spec.source.queue.name: spec.source.queue.name in body should be at least 1 chars long'
---
case: 256 bytes in 128 characters
base: pipeline
manifest: {spec: {source: {queue: {name: éééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééé}}}}
refused:
  - 'spec.source.queue.name: the name is longer than 255 bytes, the broker''s limit: shorten it'
---
case: 256 characters
base: pipeline
manifest: {spec: {source: {queue: {name: xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx}}}}
refused:
  - 'spec.source.queue.name: Too long: may not be more than 255 bytes'
---
case: a control character
base: pipeline
manifest: {spec: {source: {queue: {name: "ord\aers"}}}}
refused:
  - 'spec.source.queue.name: the name contains a control character: remove it'
---
case: a line break in the middle
base: pipeline
manifest: {spec: {source: {queue: {name: "ord\ners"}}}}
refused:
  - 'spec.source.queue.name: the name contains a control character: remove it'
---
case: a control character of the upper half
base: pipeline
manifest: {spec: {source: {queue: {name: "ord\x85ers"}}}}
refused:
  - 'spec.source.queue.name: the name contains a control character: remove it'
---
case: a blank at the start
base: pipeline
manifest: {spec: {source: {queue: {name: " orders"}}}}
refused:
  - 'spec.source.queue.name: the name starts or ends with whitespace: remove it'
---
case: a blank at the end
base: pipeline
manifest: {spec: {source: {queue: {name: "orders "}}}}
refused:
  - 'spec.source.queue.name: the name starts or ends with whitespace: remove it'
---
case: a name of one dot
base: pipeline
manifest: {spec: {source: {queue: {name: "."}}}}
refused:
  - 'spec.source.queue.name: the management API can''t address . and ..: choose another name'
---
case: a name of two dots
base: pipeline
manifest: {spec: {source: {queue: {name: ".."}}}}
refused:
  - 'spec.source.queue.name: the management API can''t address . and ..: choose another name'
---
case: a queue that pretends to be the broker's
base: pipeline
manifest: {spec: {source: {queue: {name: amq.orders}}}}
refused:
  - 'spec.source.queue.name: names that start with amq. or redrive. are reserved: choose another name'
---
case: a queue that pretends to be ours
base: pipeline
manifest: {spec: {source: {queue: {name: redrive.orders}}}}
refused:
  - 'spec.source.queue.name: names that start with amq. or redrive. are reserved: choose another name'
---
case: an exchange that pretends to be the broker's
base: pipeline
manifest: {spec: {source: {exchange: {name: amq.topic, type: topic}}}}
refused:
  - 'spec.source.exchange.name: names that start with amq. or redrive. are reserved: choose another name'
---
case: a dead-letter queue that pretends to be ours
base: pipeline
manifest: {spec: {deadLetter: {name: "redrive.{queue}"}}}
refused:
  - 'spec.deadLetter.name: names that start with amq. or redrive. are reserved: choose another name'
---
case: a retry queue that pretends to be the broker's
base: pipeline
manifest: {spec: {retry: {naming: {template: "amq.{attempt}"}}}}
refused:
  - 'spec.retry.naming.template: names that start with amq. or redrive. are reserved: choose another name'
---
case: a vhost with a blank at the end
base: pipeline
manifest: {spec: {vhost: "/shop "}}
refused:
  - 'spec.vhost: the name starts or ends with whitespace: remove it'
---
case: a template without a number or a delay
base: pipeline
manifest: {spec: {retry: {naming: {template: "{queue}.retry"}}}}
refused:
  - 'spec.retry: all retry queues would have the same name: put {attempt} or {delay} into naming.template'
---
case: a template with an unknown placeholder
base: pipeline
manifest: {spec: {retry: {naming: {template: "{queue}.{attempt}.{step}"}}}}
refused:
  - 'spec.retry.naming.template: only {queue}, {attempt} and {delay} may appear in braces here'
---
case: a dead-letter queue with an unknown placeholder
base: pipeline
manifest: {spec: {deadLetter: {name: "{queue}.{attempt}"}}}
refused:
  - 'spec.deadLetter.name: only {queue} may appear in braces here'
---
case: a dead-letter queue with the work queue's name
base: pipeline
manifest: {spec: {deadLetter: {name: "{queue}"}}}
refused:
  - 'spec: the dead-letter queue has the work queue''s name: give deadLetter.name another one'
---
case: a binding exchange without a name
base: pipeline
manifest: {spec: {source: {bindings: [{exchange: ""}]}}}
refused:
  - 'spec.source.bindings[0].exchange: spec.source.bindings[0].exchange in body should be at least 1 chars long'
---
case: a binding key of 256 bytes
base: pipeline
manifest: {spec: {source: {bindings: [{exchange: shop, routingKey: éééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééé}]}}}
refused:
  - 'spec.source.bindings[0].routingKey: the routing key is longer than 255 bytes, the broker''s limit: shorten it'
---
case: a binding key with a control character
base: pipeline
manifest: {spec: {source: {bindings: [{exchange: shop, routingKey: "a\tb"}]}}}
refused:
  - 'spec.source.bindings[0].routingKey: the routing key contains a control character: remove it'
---
case: a binding key with three hashes
base: pipeline
manifest: {spec: {source: {bindings: [{exchange: shop, routingKey: "#.a.#.b.#"}]}}}
refused:
  - 'spec.source.bindings[0].routingKey: the broker takes at most two # in a topic key: split it into several bindings'
