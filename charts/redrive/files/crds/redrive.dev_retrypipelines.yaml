# Generated from the types in crates/resources/src: UPDATE_CRDS=1 cargo test --test fast crds::
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: retrypipelines.redrive.dev
spec:
  group: redrive.dev
  names:
    categories:
    - redrive
    kind: RetryPipeline
    plural: retrypipelines
    shortNames:
    - rp
    singular: retrypipeline
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Whether the topology is complete and matches the spec
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: The reason of the condition Ready
      jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - description: How failed messages are retried
      jsonPath: .status.effective.mode
      name: Mode
      priority: 1
      type: string
    - description: Retries before a message goes to the dead-letter queue
      jsonPath: .status.effective.steps
      name: Steps
      priority: 1
      type: integer
    - description: Messages in the dead-letter queue, including unacknowledged ones
      jsonPath: .status.queues[?(@.role=="DeadLetter")].messages
      name: DLQ
      type: integer
    - description: Whether the broker differs from the pipeline
      jsonPath: .status.conditions[?(@.type=="Drifted")].status
      name: Drifted
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - description: The largest cause in the dead-letter queue
      jsonPath: .status.deadLetters.topCause
      name: Top cause
      priority: 1
      type: string
    - description: The state of automatic recovery
      jsonPath: .status.recovery.state
      name: Recovery
      priority: 1
      type: string
    - description: The broker's reference
      jsonPath: .status.effective.broker
      name: Broker
      priority: 1
      type: string
    - jsonPath: .status.effective.vhost
      name: Vhost
      priority: 1
      type: string
    - description: The team to ask
      jsonPath: .spec.owner.team
      name: Owner
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: A complete, guarded retry topology on RabbitMQ for one work queue, the existing dead-letter queue of one work queue on Kafka or Amazon SQS, or a dead-letter queue for one consumer on NATS JetStream.
        properties:
          spec:
            description: 'A retry pipeline: a work queue, its retries and its dead-letter queue.'
            properties:
              adopt:
                description: 'Take over existing objects that match the spec. Default false: Redrive reports a Conflict. Only on RabbitMQ.'
                type: boolean
              broker:
                description: The connection to the broker. `secretRef` may name another Secret that leads to the same broker.
                properties:
                  clusterRef:
                    description: A RabbitmqCluster (rabbitmq.com/v1beta1), used with its default user.
                    properties:
                      name:
                        description: Its name.
                        maxLength: 253
                        minLength: 1
                        type: string
                      namespace:
                        description: 'Its namespace. Default: the namespace of this resource. Any other namespace needs a grant from the RabbitmqCluster''s owner.'
                        maxLength: 63
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                  kafka:
                    description: A Kafka cluster. source.queue.name is then the work topic, and deadLetter.name the dead-letter topic. Both need ownership External.
                    properties:
                      consumerGroup:
                        description: 'The application''s consumer group. Its lag is the depth of the work topic, and replays leave the dead letters of other groups. Default: all groups that read the work topic. Immutable.'
                        maxLength: 255
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: 'the name is longer than 255 bytes, the broker''s limit: shorten it'
                          rule: size(bytes(self)) <= 255
                        - message: 'the name contains a control character: remove it'
                          rule: '!self.matches(''\\p{Cc}'')'
                        - message: 'the name starts or ends with whitespace: remove it'
                          rule: self == self.trim()
                        - message: 'the management API can''t address . and ..: choose another name'
                          rule: self != '.' && self != '..'
                      ledgerTopic:
                        description: 'The topic that records which dead letters were replayed or discarded. Redrive creates it if it is missing, and never deletes it. Default: the name of the dead-letter topic, with the suffix ".redrive". Immutable.'
                        maxLength: 255
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: 'the name is longer than 255 bytes, the broker''s limit: shorten it'
                          rule: size(bytes(self)) <= 255
                        - message: 'the name contains a control character: remove it'
                          rule: '!self.matches(''\\p{Cc}'')'
                        - message: 'the name starts or ends with whitespace: remove it'
                          rule: self == self.trim()
                        - message: 'the management API can''t address . and ..: choose another name'
                          rule: self != '.' && self != '..'
                        - message: 'names that start with amq. or redrive. are reserved: choose another name'
                          rule: '!self.startsWith(''amq.'') && !self.startsWith(''redrive.'')'
                      replayTopic:
                        description: 'An existing topic that only this application reads, and to which replays publish instead of the work topic. Default: the work topic, where every consumer group receives them.'
                        maxLength: 255
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: 'the name is longer than 255 bytes, the broker''s limit: shorten it'
                          rule: size(bytes(self)) <= 255
                        - message: 'the name contains a control character: remove it'
                          rule: '!self.matches(''\\p{Cc}'')'
                        - message: 'the name starts or ends with whitespace: remove it'
                          rule: self == self.trim()
                        - message: 'the management API can''t address . and ..: choose another name'
                          rule: self != '.' && self != '..'
                        - message: 'names that start with amq. or redrive. are reserved: choose another name'
                          rule: '!self.startsWith(''amq.'') && !self.startsWith(''redrive.'')'
                      secretRef:
                        description: A Secret in the same namespace with the addresses of the brokers and of any schema registry. Its keys credentialsSecret and caSecret can name the Secrets of a KafkaUser and of the cluster's CA.
                        properties:
                          name:
                            description: Its name.
                            maxLength: 253
                            minLength: 1
                            type: string
                        required:
                        - name
                        type: object
                    required:
                    - secretRef
                    type: object
                  nats:
                    description: A consumer on NATS JetStream, for which Redrive declares and fills a dead-letter queue. source then has only ownership External.
                    properties:
                      consumer:
                        description: The application's consumer, which must acknowledge explicitly. Immutable.
                        maxLength: 100
                        type: string
                      keepTerminated:
                        description: 'Keep a copy of the last hour of the stream''s messages, because interest and work queue streams delete a terminated message immediately. The stream must republish its messages for this. On such a stream, the pipeline is not Ready without this field: write false if the consumer never terminates a message.'
                        type: boolean
                      replaySubject:
                        description: 'A subject of the stream that only this consumer receives, and to which replays publish. Default: the original subject of each message.'
                        maxLength: 255
                        type: string
                      secretRef:
                        description: 'A Secret in the same namespace with the key url. Optional keys: creds, nkey, token, or username and password; ca.crt, tls.crt and tls.key.'
                        properties:
                          name:
                            description: Its name.
                            maxLength: 253
                            minLength: 1
                            type: string
                        required:
                        - name
                        type: object
                      stream:
                        description: The application's stream. Immutable.
                        maxLength: 100
                        type: string
                    required:
                    - consumer
                    - secretRef
                    - stream
                    type: object
                  secretRef:
                    description: 'For RabbitMQ: a Secret in the same namespace with the keys uri, username and password (or token instead of both), and optionally amqpUri, ca.crt, tls.crt and tls.key. Its key credentialsSecret can name a second Secret with the credentials.'
                    properties:
                      name:
                        description: Its name.
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                  sqs:
                    description: Amazon SQS. source.queue.name is then the work queue, or a Lambda function as function:NAME, and deadLetter.name its dead-letter queue. Both need ownership External.
                    properties:
                      region:
                        description: The region of the queues, such as eu-west-1. Immutable.
                        maxLength: 32
                        type: string
                      replayTargets:
                        description: 'The queues, and Lambda functions as function:NAME, that a replay may name in to.queue, at most 16. Needs Queue in replayPolicy.allowedTargets. Default: replays reach only the work queue.'
                        items:
                          maxLength: 255
                          type: string
                        maxItems: 16
                        type: array
                        x-kubernetes-list-type: set
                      roleArn:
                        description: An IAM role in the account of the queues. Its trust policy must require the external id CLUSTER/NAMESPACE, which the condition Ready shows.
                        maxLength: 640
                        type: string
                      secretRef:
                        description: 'Instead of a role: a Secret in the same namespace with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and optionally AWS_SESSION_TOKEN.'
                        properties:
                          name:
                            description: Its name.
                            maxLength: 253
                            minLength: 1
                            type: string
                        required:
                        - name
                        type: object
                    required:
                    - region
                    type: object
                type: object
                x-kubernetes-validations:
                - message: set exactly one of clusterRef, kafka, nats, secretRef, sqs
                  rule: '[has(self.clusterRef), has(self.kafka), has(self.nats), has(self.secretRef), has(self.sqs)].filter(set, set).size() == 1'
              consumerSelector:
                description: 'The pods of the consumer, in this namespace. The status then lists their rollouts, and replays wait for them. The operator needs the chart''s value rbac.watchPods. Default: none.'
                properties:
                  matchLabels:
                    additionalProperties:
                      maxLength: 63
                      pattern: ^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$
                      type: string
                    description: Labels that all these pods have, as in the selector of their Deployment, StatefulSet or Rollout.
                    maxProperties: 8
                    minProperties: 1
                    type: object
                required:
                - matchLabels
                type: object
              deadLetter:
                description: 'The queue for messages that failed for good. Default: "{queue}.dlq", without limits.'
                properties:
                  additionalQueues:
                    description: Further queues in which the application keeps dead letters of this work queue, such as "{queue}_skipped", at most 8. Each name contains {queue}. A replay reads them with from.queue. Only on RabbitMQ, with ownership External.
                    items:
                      maxLength: 255
                      type: string
                    maxItems: 8
                    type: array
                    x-kubernetes-list-type: atomic
                  allowUnknownSettings:
                    description: Read the dead letters even if Redrive does not know the broker's product or version, the queue's type, or a key of its policy. A setting that is known to lose messages still forbids reading. Default false. Only on RabbitMQ.
                    type: boolean
                  groupSize:
                    description: 'Replicas of the dead-letter, quarantine and parking lot queues, if they are quorum queues, 1 to 15. Default: the broker''s. Only on RabbitMQ.'
                    format: int32
                    maximum: 15.0
                    minimum: 1.0
                    type: integer
                  maxLength:
                    description: 'The maximum number of dead letters. If the queue is full, new dead letters stay in the queue that they come from, and none are dropped. Default: no limit. Not for classic work or retry queues, which would lose the new dead letters. Only on RabbitMQ.'
                    format: int64
                    minimum: 1.0
                    type: integer
                  name:
                    description: The queue's name, with {queue} for the work queue. Default "{queue}.dlq". Not on NATS, where it is STREAM/CONSUMER.
                    maxLength: 255
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: 'the name is longer than 255 bytes, the broker''s limit: shorten it'
                      rule: size(bytes(self)) <= 255
                    - message: 'the name contains a control character: remove it'
                      rule: '!self.matches(''\\p{Cc}'')'
                    - message: 'the name starts or ends with whitespace: remove it'
                      rule: self == self.trim()
                    - message: 'the management API can''t address . and ..: choose another name'
                      rule: self != '.' && self != '..'
                    - message: 'names that start with amq. or redrive. are reserved: choose another name'
                      rule: '!self.startsWith(''amq.'') && !self.startsWith(''redrive.'')'
                    - message: only {queue} may appear in braces here
                      rule: '!self.replace(''{queue}'', '''').matches(''[{}]'')'
                  ownership:
                    description: 'Who declares the queue and the route to it. Managed (default): Redrive. External: the application; Redrive changes neither queue, and on RabbitMQ adds only an exchange for replays and any parking lot. External needs source.ownership External, and has no retries. Kafka and SQS need External. Not on NATS.'
                    enum:
                    - Managed
                    - External
                    type: string
                  parkingLot:
                    description: 'The queue "<name>.parking" for messages that users set aside. With ownership External its name is "{queue}.redrive.parking". true declares it with the pipeline, and false forbids it. Default: it is declared when a replay first needs it. Only on RabbitMQ.'
                    type: boolean
                  quarantine:
                    description: Separate queues for certain dead letters, named "<name>.quarantine.<category>", at most 16. The first match applies; all others go to the dead-letter queue. Only on RabbitMQ.
                    items:
                      description: 'Selects the dead letters of one quarantine queue: all given conditions must match.'
                      properties:
                        category:
                          description: 'The suffix of the queue''s name: lower case letters, digits and hyphens, up to 40.'
                          maxLength: 40
                          minLength: 1
                          type: string
                          x-kubernetes-validations:
                          - message: a category consists of lower case letters, digits and hyphens, and starts with a letter or digit
                            rule: self.matches('^[a-z0-9][a-z0-9-]{0,39}$')
                        headers:
                          additionalProperties:
                            maxLength: 255
                            type: string
                          description: Headers and the exact value that each must have. A header is an AMQP 1.0 annotation or a header of the published message.
                          maxProperties: 16
                          type: object
                          x-kubernetes-validations:
                          - message: a header's name has 1 to 127 characters
                            rule: self.all(name, name.size() > 0 && name.size() <= 127)
                          - message: 'x-match isn''t a header but sets how headers are matched: remove it (all of them must match)'
                            rule: '!(''x-match'' in self)'
                        reasons:
                          description: 'Why the message was dead-lettered: any of rejected, expired, maxlen, delivery_limit.'
                          items:
                            description: Why the broker dead-lettered a message.
                            enum:
                            - rejected
                            - expired
                            - maxlen
                            - delivery_limit
                            type: string
                          maxItems: 4
                          type: array
                          x-kubernetes-list-type: atomic
                      required:
                      - category
                      type: object
                      x-kubernetes-validations:
                      - message: 'the category replay-limit is reserved for messages that were replayed too often: choose another name'
                        rule: self.category != 'replay-limit'
                      - message: 'the entry matches nothing: give reasons, headers or both'
                        rule: has(self.reasons) && self.reasons.size() > 0 || has(self.headers) && self.headers.size() > 0
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: atomic
                    x-kubernetes-validations:
                    - message: 'a category is listed twice in quarantine: give each entry a category of its own'
                      rule: self.all(one, self.exists_one(other, other.category == one.category))
                  queueType:
                    description: 'The type of the dead-letter, quarantine and parking lot queues: quorum (default) or classic. Only on RabbitMQ.'
                    enum:
                    - quorum
                    - classic
                    type: string
                  retention:
                    description: 'How long a dead letter is kept before the broker deletes it. Default: no limit. Only on RabbitMQ.'
                    format: duration
                    maxLength: 32
                    minLength: 2
                    pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                    type: string
                    x-kubernetes-validations:
                    - message: 'a duration of zero has no meaning here: write 1ms or more'
                      rule: self >= duration('1ms')
                  survey:
                    description: 'Whether the operator reads the queue when its depth changes, to report causes and the oldest dead letter. Default: true if Redrive declared the queue and it has no consumer, and on Kafka and NATS. Not on SQS.'
                    type: boolean
                type: object
                x-kubernetes-validations:
                - message: 'classic queues have no replicas: leave out deadLetter.groupSize, or make the queues quorum'
                  rule: '!has(self.groupSize) || !(has(self.queueType) && self.queueType == ''classic'')'
                - message: 'additionalQueues needs ownership External: use quarantine for queues that Redrive declares'
                  rule: '!has(self.additionalQueues) || size(self.additionalQueues) == 0 || (has(self.ownership) && self.ownership == ''External'')'
                - message: 'an additional queue belongs to one work queue: write {queue} in each name of additionalQueues'
                  rule: '!has(self.additionalQueues) || self.additionalQueues.all(name, name.contains(''{queue}''))'
              deleteAdopted:
                description: Apply the deletion policy to adopted objects as well. Default false. Only on RabbitMQ.
                type: boolean
              deletionPolicy:
                description: 'What happens on the broker when this resource is deleted: Retain (default) keeps all objects, DeleteIfEmpty deletes the objects that Redrive created once all queues are proven empty, Delete deletes them with their messages (not on NATS). Kafka and SQS refuse this field.'
                enum:
                - Retain
                - DeleteIfEmpty
                - Delete
                type: string
              driftPolicy:
                description: 'What Redrive does if others change the pipeline''s objects on the broker: Correct (default) repairs and reports, Report only reports. Only on RabbitMQ.'
                enum:
                - Correct
                - Report
                type: string
              frameworkHeaders:
                description: 'The headers in which the application records its failures, if Redrive does not know its framework. Every reader of the dead letters sees them. Default: none.'
                properties:
                  errorMessage:
                    description: The header with the error's message.
                    maxLength: 127
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: a header's name has 1 to 127 bytes, and no control characters
                      rule: size(bytes(self)) <= 127 && !self.matches('\\p{Cc}')
                    - message: 'Redrive or the broker manages this header: leave it out'
                      rule: '!self.matches(''^(B?CC|x-(cc|death|delay|delivery-count|acquired-count|deduplication-header|received-from|(redrive-|opt-|first-death-|last-death-|stream-|amqp-|shovelled).*))$'')'
                  errorType:
                    description: The header with the error's type or code. Statuses and metrics show its values, unless they contain whitespace.
                    maxLength: 127
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: a header's name has 1 to 127 bytes, and no control characters
                      rule: size(bytes(self)) <= 127 && !self.matches('\\p{Cc}')
                    - message: 'Redrive or the broker manages this header: leave it out'
                      rule: '!self.matches(''^(B?CC|x-(cc|death|delay|delivery-count|acquired-count|deduplication-header|received-from|(redrive-|opt-|first-death-|last-death-|stream-|amqp-|shovelled).*))$'')'
                  failureTime:
                    description: 'The header with the time of the failure: RFC 3339, or a Unix time in seconds or a smaller unit.'
                    maxLength: 127
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: a header's name has 1 to 127 bytes, and no control characters
                      rule: size(bytes(self)) <= 127 && !self.matches('\\p{Cc}')
                    - message: 'Redrive or the broker manages this header: leave it out'
                      rule: '!self.matches(''^(B?CC|x-(cc|death|delay|delivery-count|acquired-count|deduplication-header|received-from|(redrive-|opt-|first-death-|last-death-|stream-|amqp-|shovelled).*))$'')'
                  offset:
                    description: The header with the offset at which a Kafka record failed, as digits or as eight big-endian bytes. With the partition, it shows which records are outdated.
                    maxLength: 127
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: a header's name has 1 to 127 bytes, and no control characters
                      rule: size(bytes(self)) <= 127 && !self.matches('\\p{Cc}')
                    - message: 'Redrive or the broker manages this header: leave it out'
                      rule: '!self.matches(''^(B?CC|x-(cc|death|delay|delivery-count|acquired-count|deduplication-header|received-from|(redrive-|opt-|first-death-|last-death-|stream-|amqp-|shovelled).*))$'')'
                  partition:
                    description: The header with the partition in which a Kafka record failed, as digits or as four big-endian bytes.
                    maxLength: 127
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: a header's name has 1 to 127 bytes, and no control characters
                      rule: size(bytes(self)) <= 127 && !self.matches('\\p{Cc}')
                    - message: 'Redrive or the broker manages this header: leave it out'
                      rule: '!self.matches(''^(B?CC|x-(cc|death|delay|delivery-count|acquired-count|deduplication-header|received-from|(redrive-|opt-|first-death-|last-death-|stream-|amqp-|shovelled).*))$'')'
                  retryCount:
                    description: The header that counts the retries so far. A replay removes it.
                    maxLength: 127
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: a header's name has 1 to 127 bytes, and no control characters
                      rule: size(bytes(self)) <= 127 && !self.matches('\\p{Cc}')
                    - message: 'Redrive or the broker manages this header: leave it out'
                      rule: '!self.matches(''^(B?CC|x-(cc|death|delay|delivery-count|acquired-count|deduplication-header|received-from|(redrive-|opt-|first-death-|last-death-|stream-|amqp-|shovelled).*))$'')'
                  stackTrace:
                    description: The header with the stack trace. It also gives the type and the message, if their headers are missing.
                    maxLength: 127
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: a header's name has 1 to 127 bytes, and no control characters
                      rule: size(bytes(self)) <= 127 && !self.matches('\\p{Cc}')
                    - message: 'Redrive or the broker manages this header: leave it out'
                      rule: '!self.matches(''^(B?CC|x-(cc|death|delay|delivery-count|acquired-count|deduplication-header|received-from|(redrive-|opt-|first-death-|last-death-|stream-|amqp-|shovelled).*))$'')'
                  workQueue:
                    description: The header with the name of the queue in which the message failed. Not on NATS.
                    maxLength: 127
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: a header's name has 1 to 127 bytes, and no control characters
                      rule: size(bytes(self)) <= 127 && !self.matches('\\p{Cc}')
                    - message: 'Redrive or the broker manages this header: leave it out'
                      rule: '!self.matches(''^(B?CC|x-(cc|death|delay|delivery-count|acquired-count|deduplication-header|received-from|(redrive-|opt-|first-death-|last-death-|stream-|amqp-|shovelled).*))$'')'
                type: object
                x-kubernetes-validations:
                - message: 'no header is named: write at least one, such as errorMessage: x-failure-reason'
                  rule: has(self.errorType) || has(self.errorMessage) || has(self.stackTrace) || has(self.workQueue) || has(self.failureTime) || has(self.retryCount) || has(self.partition) || has(self.offset)
                - message: 'two fields name the same header: keep one of them'
                  rule: (!has(self.errorType) || !has(self.errorMessage) || self.errorType != self.errorMessage) && (!has(self.errorType) || !has(self.stackTrace) || self.errorType != self.stackTrace) && (!has(self.errorType) || !has(self.workQueue) || self.errorType != self.workQueue) && (!has(self.errorType) || !has(self.failureTime) || self.errorType != self.failureTime) && (!has(self.errorType) || !has(self.retryCount) || self.errorType != self.retryCount) && (!has(self.errorType) || !has(self.partition) || self.errorType != self.partition) && (!has(self.errorType) || !has(self.offset) || self.errorType != self.offset) && (!has(self.errorMessage) || !has(self.stackTrace) || self.errorMessage != self.stackTrace) && (!has(self.errorMessage) || !has(self.workQueue) || self.errorMessage != self.workQueue) && (!has(self.errorMessage) || !has(self.failureTime) || self.errorMessage != self.failureTime) && (!has(self.errorMessage) || !has(self.retryCount) || self.errorMessage != self.retryCount) && (!has(self.errorMessage) || !has(self.partition) || self.errorMessage != self.partition) && (!has(self.errorMessage) || !has(self.offset) || self.errorMessage != self.offset) && (!has(self.stackTrace) || !has(self.workQueue) || self.stackTrace != self.workQueue) && (!has(self.stackTrace) || !has(self.failureTime) || self.stackTrace != self.failureTime) && (!has(self.stackTrace) || !has(self.retryCount) || self.stackTrace != self.retryCount) && (!has(self.stackTrace) || !has(self.partition) || self.stackTrace != self.partition) && (!has(self.stackTrace) || !has(self.offset) || self.stackTrace != self.offset) && (!has(self.workQueue) || !has(self.failureTime) || self.workQueue != self.failureTime) && (!has(self.workQueue) || !has(self.retryCount) || self.workQueue != self.retryCount) && (!has(self.workQueue) || !has(self.partition) || self.workQueue != self.partition) && (!has(self.workQueue) || !has(self.offset) || self.workQueue != self.offset) && (!has(self.failureTime) || !has(self.retryCount) || self.failureTime != self.retryCount) && (!has(self.failureTime) || !has(self.partition) || self.failureTime != self.partition) && (!has(self.failureTime) || !has(self.offset) || self.failureTime != self.offset) && (!has(self.retryCount) || !has(self.partition) || self.retryCount != self.partition) && (!has(self.retryCount) || !has(self.offset) || self.retryCount != self.offset) && (!has(self.partition) || !has(self.offset) || self.partition != self.offset)
              mergePolicy:
                description: 'For an External source that has a policy of its own: true merges the keys of that policy into Redrive''s policy until the pipeline is deleted, false (default) refuses the pipeline. Only on RabbitMQ.'
                type: boolean
              messageKey:
                description: 'The value by which your team knows a message, such as {body: /orderId}. Lists and small plans show it, and a search for orderId=4711 matches it exactly. Default: none.'
                properties:
                  body:
                    description: A JSON Pointer to a string or number in the body, such as /orderId. It is shown only where bodies are.
                    maxLength: 127
                    type: string
                    x-kubernetes-validations:
                    - message: write a JSON Pointer of at most 127 bytes, such as /orderId or /order/id
                      rule: size(bytes(self)) <= 127 && self.matches(r'^(/([^/~\p{Cc}]|~[01])+)+$')
                  header:
                    description: The name of a header. It is shown only where that header is visible.
                    maxLength: 127
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: a header's name has 1 to 127 bytes, and no control characters
                      rule: size(bytes(self)) <= 127 && !self.matches('\\p{Cc}')
                    - message: 'Redrive or the broker manages this header: leave it out'
                      rule: '!self.matches(''^(B?CC|x-(cc|death|delay|delivery-count|acquired-count|deduplication-header|received-from|(redrive-|opt-|first-death-|last-death-|stream-|amqp-|shovelled).*))$'')'
                type: object
                x-kubernetes-validations:
                - message: set exactly one of body, header
                  rule: '[has(self.body), has(self.header)].filter(set, set).size() == 1'
              owner:
                description: The team that is responsible for this pipeline. Alerts show only `team`, as the label `owner`.
                properties:
                  contact:
                    description: How to reach the team, such as a chat channel.
                    maxLength: 253
                    type: string
                  runbook:
                    description: The URL of the runbook.
                    maxLength: 2048
                    type: string
                  team:
                    description: The team's name.
                    maxLength: 253
                    type: string
                type: object
              recentErrors:
                description: Keeps the last 200 errors that consumers report in the queue "{queue}.redrive.errors", so that the cause is known while messages are still retrying. Print the consumers' code again with redrive client. Default false. Only on RabbitMQ.
                type: boolean
              recovery:
                description: 'Replays dead letters automatically after an outage; {} enables it with the defaults. Not on SQS or NATS. Default: off.'
                properties:
                  circuitBreaker:
                    description: 'Pauses retries while all deliveries fail, so that rejected messages go straight to the dead-letter queue. Only on RabbitMQ, in mode Broker. Default: off.'
                    properties:
                      closeAfter:
                        description: How long deliveries must succeed before the breaker closes. Default 30s.
                        format: duration
                        maxLength: 32
                        minLength: 2
                        pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                        type: string
                        x-kubernetes-validations:
                        - message: 'a duration of zero has no meaning here: write 1ms or more'
                          rule: self >= duration('1ms')
                      failurePercent:
                        description: 'The breaker opens when this percentage of the last messages has failed, 50 to 100. Default 100: no message has succeeded.'
                        format: int32
                        maximum: 100.0
                        minimum: 50.0
                        type: integer
                      minDeliveries:
                        description: The minimum number of messages within five minutes before failurePercent applies, 5 to 1000000. Default 20.
                        format: int32
                        maximum: 1000000.0
                        minimum: 5.0
                        type: integer
                      mode:
                        description: Enforce (default) pauses retries. Report only reports when it would. ForceOpen pauses retries and recovery until the mode changes.
                        enum:
                        - Enforce
                        - Report
                        - ForceOpen
                        type: string
                    type: object
                  delays:
                    description: 'The minimum time between the attempts for one message, 1 to 10 delays. The first attempt has no delay. Each message can be repeated early once, when an outage or an overload ends. Recovery gives up on a message that fails after the last delay. Default: 5m, 30m, 2h, 8h, 24h.'
                    items:
                      format: duration
                      maxLength: 32
                      minLength: 2
                      pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                      type: string
                      x-kubernetes-validations:
                      - message: 'a duration of zero has no meaning here: write 1ms or more'
                        rule: self >= duration('1ms')
                    maxItems: 10
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: atomic
                  failureTime:
                    description: 'How long a failing message takes to reach the dead-letter queue. A test waits that long before it counts as a success. Set it if the framework keeps failed messages outside the broker. Default: the delays of the retry queues.'
                    format: duration
                    maxLength: 32
                    minLength: 2
                    pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                    type: string
                    x-kubernetes-validations:
                    - message: 'a duration of zero has no meaning here: write 1ms or more'
                      rule: self >= duration('1ms')
                  includeUnknownAge:
                    description: Also replay messages without a time of failure or a timestamp, which were in the dead-letter queue before recovery watched it, and may be of any age. Default false. Only on RabbitMQ.
                    type: boolean
                  pace:
                    description: 'The upper limit of the adaptive pace, with the fields of a DlqReplay. Default: twice the usual traffic of the work queue, or 10 messages per second without steady traffic. More if consumers were seen to handle more, but at most replayPolicy.maxRate.'
                    properties:
                      batch:
                        description: 'Messages between two pauses, 1 to 100000. Default: a tenth of the rate, from 50 to 2000; with a pause, 50.'
                        format: int32
                        maximum: 100000.0
                        minimum: 1.0
                        type: integer
                      messagesPerSecond:
                        description: The maximum number of messages per second, 1 to 100000. Default 10.
                        format: int32
                        maximum: 100000.0
                        minimum: 1.0
                        type: integer
                      pauseBetweenBatches:
                        description: 'How long to pause after each batch. Default: no pause.'
                        format: duration
                        maxLength: 32
                        minLength: 2
                        pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                        type: string
                        x-kubernetes-validations:
                        - message: 'a duration of zero has no meaning here: write 1ms or more'
                          rule: self >= duration('1ms')
                      ramp:
                        description: 'Start slowly. Default: at full speed.'
                        properties:
                          every:
                            description: How long each step lasts.
                            format: duration
                            maxLength: 32
                            minLength: 2
                            pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                            type: string
                            x-kubernetes-validations:
                            - message: 'a duration of zero has no meaning here: write 1ms or more'
                              rule: self >= duration('1ms')
                          factor:
                            description: The factor by which each step increases the rate, 2 to 100.
                            format: int32
                            maximum: 100.0
                            minimum: 2.0
                            type: integer
                          from:
                            description: Messages per second at the start, 1 to 100000.
                            format: int32
                            maximum: 100000.0
                            minimum: 1.0
                            type: integer
                        required:
                        - every
                        - factor
                        - from
                        type: object
                      window:
                        description: 'Messages in flight, 1 to 10000; a crash duplicates at most that many. Default: a tenth of the rate, from 500 to 1000.'
                        format: int32
                        maximum: 10000.0
                        minimum: 1.0
                        type: integer
                    type: object
                  select:
                    description: 'Selects the messages to recover, as in a DlqReplay. Default: all messages that failed in a consumer in the last 48 hours, except those that exceeded the delivery limit outside mode Native.'
                    properties:
                      causes:
                        description: 'The id of the message''s cause or variant, as `redrive inspect` shows it: any of these, at most 64.'
                        items:
                          maxLength: 64
                          type: string
                        maxItems: 64
                        nullable: true
                        type: array
                        x-kubernetes-list-type: atomic
                      expression:
                        description: A CEL expression over headers, properties and, where the pipeline allows it, body; at most 1024 bytes.
                        maxLength: 1024
                        minLength: 1
                        nullable: true
                        type: string
                      failedAfter:
                        description: Dead-lettered at this time or later, such as 2026-11-29T22:00:00Z. On a standard queue of SQS, a message of a redrive policy matches a time only if its time of sending proves it.
                        format: date-time
                        maxLength: 64
                        nullable: true
                        type: string
                      failedBefore:
                        description: Dead-lettered before this time.
                        format: date-time
                        maxLength: 64
                        nullable: true
                        type: string
                      fingerprints:
                        description: Fingerprints from `redrive inspect` or `redrive export`, at most 10000. Each entry selects one message, so list a fingerprint twice for two equal messages.
                        items:
                          maxLength: 32
                          type: string
                        maxItems: 10000
                        nullable: true
                        type: array
                        x-kubernetes-list-type: atomic
                      firstDeathQueues:
                        description: 'The queue that first dead-lettered the message: any of these, at most 64.'
                        items:
                          maxLength: 255
                          minLength: 1
                          type: string
                        maxItems: 64
                        nullable: true
                        type: array
                        x-kubernetes-list-type: atomic
                      headers:
                        additionalProperties:
                          maxLength: 255
                          nullable: true
                          type: string
                        description: Headers and the exact value that each must have, at most 16.
                        maxProperties: 16
                        nullable: true
                        type: object
                        x-kubernetes-validations:
                        - message: a header's name has 1 to 127 characters
                          rule: self.all(name, name.size() > 0 && name.size() <= 127)
                        - message: 'x-match isn''t a header but sets how headers are matched: remove it (all of them must match)'
                          rule: '!(''x-match'' in self)'
                      limit:
                        description: 'The maximum number of messages to move, in queue order. Default: no limit.'
                        format: int64
                        minimum: 1.0
                        nullable: true
                        type: integer
                      messageIds:
                        description: 'The message id, on Kafka PARTITION:OFFSET: any of these, at most 500.'
                        items:
                          maxLength: 255
                          minLength: 1
                          type: string
                        maxItems: 500
                        nullable: true
                        type: array
                        x-kubernetes-list-type: atomic
                      newerThan:
                        description: Dead-lettered more recently than this when the plan is made.
                        format: duration
                        maxLength: 32
                        minLength: 2
                        nullable: true
                        pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                        type: string
                        x-kubernetes-validations:
                        - message: 'a duration of zero has no meaning here: write 1ms or more'
                          rule: self >= duration('1ms')
                      olderThan:
                        description: Dead-lettered longer ago than this when the plan is made.
                        format: duration
                        maxLength: 32
                        minLength: 2
                        nullable: true
                        pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                        type: string
                        x-kubernetes-validations:
                        - message: 'a duration of zero has no meaning here: write 1ms or more'
                          rule: self >= duration('1ms')
                      outdated:
                        description: 'On Kafka: records whose key has a newer record in the work topic that has not failed. Include selects them like all others, Exclude leaves them out, and Only selects no others. Exclude and Only also leave out the records for which that is unknown. Default: a replay follows replayPolicy.messagesAre, and a discard includes them. On SQS, Include moves the groups of a FIFO queue, which otherwise stay.'
                        enum:
                        - Include
                        - Exclude
                        - Only
                        nullable: true
                        type: string
                      reasons:
                        description: 'Why the message was last dead-lettered: any of rejected, expired, maxlen, delivery_limit. Only on RabbitMQ.'
                        items:
                          description: Why the broker dead-lettered a message.
                          enum:
                          - rejected
                          - expired
                          - maxlen
                          - delivery_limit
                          type: string
                        maxItems: 4
                        nullable: true
                        type: array
                        x-kubernetes-list-type: atomic
                      routingKeys:
                        description: 'The routing key: any of these topic patterns, at most 64. On SQS: any of these message group ids, exactly. On NATS: subjects, with * and >. Not on Kafka.'
                        items:
                          maxLength: 255
                          type: string
                        maxItems: 64
                        nullable: true
                        type: array
                        x-kubernetes-list-type: atomic
                      scanLimit:
                        description: The maximum number of messages to read, in queue order. Default 1000000.
                        format: int64
                        minimum: 1.0
                        nullable: true
                        type: integer
                    type: object
                    x-kubernetes-validations:
                    - message: 'nothing is both older than olderThan and newer than newerThan: make newerThan the longer one'
                      rule: '!has(self.olderThan) || !has(self.newerThan) || self.olderThan < self.newerThan'
                    - message: 'the id of a cause has ten letters, and a variant adds a hyphen and six: copy it from `redrive inspect`'
                      rule: '!has(self.causes) || self.causes.all(id, id.matches(''^[bcdfghjklmnpqrstvwxz]{10}(-[bcdfghjklmnpqrstvwxz]{6})?$''))'
                    - message: 'a fingerprint has 16 letters: copy it from `redrive inspect` or `redrive export`'
                      rule: '!has(self.fingerprints) || self.fingerprints.all(one, one.matches(''^[bcdfghj-np-t]{16}$''))'
                    - message: 'no message fails after failedAfter and before failedBefore: make failedBefore the later time'
                      rule: '!has(self.failedAfter) || !has(self.failedBefore) || self.failedAfter < self.failedBefore'
                type: object
              replayPolicy:
                description: Limits for every DlqReplay of this pipeline.
                properties:
                  allowBody:
                    description: Whether expressions and samples may read bodies. Default false.
                    type: boolean
                  allowEdit:
                    description: Whether replays may change headers, and with allowBody also bodies. Default false.
                    type: boolean
                  allowedTargets:
                    description: The targets to which a replay may move messages. Default WorkQueue, Quarantine, ParkingLot, Discard. Another user must approve each discard. Kafka and SQS have only WorkQueue, Queue and Discard; NATS only WorkQueue and Discard.
                    items:
                      description: Where a replay moves messages to.
                      enum:
                      - WorkQueue
                      - Origin
                      - Quarantine
                      - ParkingLot
                      - Queue
                      - Exchange
                      - Discard
                      type: string
                    maxItems: 7
                    type: array
                    x-kubernetes-list-type: set
                  audit:
                    description: 'BestEffort (default): records go to the audit stream if there is one, and otherwise to AuditRecordSets. Required: without a durable audit stream nothing is replayed.'
                    enum:
                    - BestEffort
                    - Required
                    type: string
                  auditHeaders:
                    description: Headers that may be shown in plans and written to the audit trail, at most 32. Plans always show the error type, the dead-letter reason, and the original exchange and routing key. Headers with an error message or a stack trace are shown only by `redrive inspect` and `redrive export`. List the header or the pointer of messageKey, such as /orderId, to find replayed messages by their key.
                    items:
                      maxLength: 127
                      minLength: 1
                      type: string
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: set
                  keepOriginals:
                    description: Whether every replay and discard, including those of recovery, first keeps a copy of each message, from which it can be undone. With false, a discard erases its messages. The original of an edit is kept in any case, and Kafka's dead-letter topic keeps all. Default true.
                    type: boolean
                  maxRate:
                    description: The maximum number of messages per second, 1 to 100000. Default 100.
                    format: int32
                    maximum: 100000.0
                    minimum: 1.0
                    type: integer
                  messagesAre:
                    description: 'Only on Kafka and SQS. States: only the last record of a key counts, so replays and recovery leave out outdated records. Events: every record counts, so they move all. Default: records that are or may be outdated stay, and the replay reports them. The groups of a FIFO queue move only with Events.'
                    enum:
                    - States
                    - Events
                    type: string
                  messagesWithoutApproval:
                    description: 'Messages that may move without approval within 24 hours, over all replays; with 0 every replay needs approval. Default: 50 if approval is required, otherwise no limit.'
                    format: int64
                    minimum: 0.0
                    type: integer
                  originalsMaxBytes:
                    description: The maximum size of all originals, with their headers. Replays leave a quarter to discards and edits. Default 268435456 (256 MiB). Only on RabbitMQ and NATS.
                    format: int64
                    minimum: 1.0
                    type: integer
                  originalsQueue:
                    description: 'An existing, durable queue for the originals, in which Redrive lets none of them expire. Default: on RabbitMQ QUEUE.redrive.originals, which the operator declares; on SQS DLQ-originals, which you create. Not on NATS, where the operator declares a stream.'
                    maxLength: 255
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: 'the name is longer than 255 bytes, the broker''s limit: shorten it'
                      rule: size(bytes(self)) <= 255
                    - message: 'the name contains a control character: remove it'
                      rule: '!self.matches(''\\p{Cc}'')'
                    - message: 'the name starts or ends with whitespace: remove it'
                      rule: self == self.trim()
                    - message: 'the management API can''t address . and ..: choose another name'
                      rule: self != '.' && self != '..'
                    - message: 'names that start with amq. or redrive. are reserved: choose another name'
                      rule: '!self.startsWith(''amq.'') && !self.startsWith(''redrive.'')'
                  originalsRetention:
                    description: How long each original is kept, 1s to 3650d. A change applies to later copies. Default 7d. Only on RabbitMQ and NATS, and not with originalsQueue.
                    format: duration
                    maxLength: 32
                    minLength: 2
                    pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                    type: string
                    x-kubernetes-validations:
                    - message: 'a duration of zero has no meaning here: write 1ms or more'
                      rule: self >= duration('1ms')
                  preset:
                    description: 'OnCall allows search, export and edit: it shows bodies and all headers. Another user must approve each edit. Fields that you set override it. Default: none.'
                    enum:
                    - OnCall
                    type: string
                  requireApproval:
                    description: Another user must approve a replay that would exceed messagesWithoutApproval (by default 50 messages in 24 hours). Default false.
                    type: boolean
                  secretRef:
                    description: 'A Secret with a separate broker user for replays, with the same keys as the pipeline''s. Default: the pipeline''s user.'
                    properties:
                      name:
                        description: Its name.
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                  stringHeaders:
                    description: Whether every replay, including those of recovery, writes all of Redrive's headers as strings, for consumers that accept no other type. Default false. Only on RabbitMQ.
                    type: boolean
                  traceUrl:
                    description: 'The link to a message''s trace: an http or https URL that contains {traceId}. Default: none.'
                    maxLength: 2048
                    type: string
                    x-kubernetes-validations:
                    - message: 'write an http or https URL with {traceId} after the host, such as https://jaeger.example.com/trace/{traceId}: at most 2048 ASCII characters, without spaces or credentials'
                      rule: self.matches(r'^https?://[\[\]A-Za-z0-9._:-]+[/?#][!-~]*[{]traceId[}][!-~]*$')
                  visibleHeaders:
                    description: Headers that the console and the commands may show and search in addition to auditHeaders, at most 32. Plans and audit records don't contain them. The entry "*" stands for all headers; in the team console it needs the read-bodies verb.
                    items:
                      maxLength: 127
                      minLength: 1
                      type: string
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: set
                type: object
              retry:
                description: 'How often a failed message is retried, and after which delays. Default: mode Broker with delays of 5s, 30s, 2m and 10m. Only on RabbitMQ.'
                properties:
                  backoff:
                    description: Exponential backoff, as an alternative to a list of delays.
                    properties:
                      factor:
                        description: Each delay is this many times the one before, 1 to 100.
                        format: int32
                        maximum: 100.0
                        minimum: 1.0
                        type: integer
                      initial:
                        description: The first delay.
                        format: duration
                        maxLength: 32
                        minLength: 2
                        pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                        type: string
                        x-kubernetes-validations:
                        - message: 'a duration of zero has no meaning here: write 1ms or more'
                          rule: self >= duration('1ms')
                      max:
                        description: 'The longest delay. Default: only the broker''s limit applies.'
                        format: duration
                        maxLength: 32
                        minLength: 2
                        pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                        type: string
                        x-kubernetes-validations:
                        - message: 'a duration of zero has no meaning here: write 1ms or more'
                          rule: self >= duration('1ms')
                      steps:
                        description: The number of retries, 1 to 32.
                        format: int32
                        maximum: 32.0
                        minimum: 1.0
                        type: integer
                    required:
                    - factor
                    - initial
                    - steps
                    type: object
                    x-kubernetes-validations:
                    - message: 'backoff.max is shorter than backoff.initial: make it longer'
                      rule: '!has(self.max) || self.max >= self.initial'
                  delays:
                    description: One retry per delay, in this order, at most 32. Default 5s, 30s, 2m, 10m. Empty only in mode Application, for a client that never retries.
                    items:
                      format: duration
                      maxLength: 32
                      minLength: 2
                      pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                      type: string
                      x-kubernetes-validations:
                      - message: 'a duration of zero has no meaning here: write 1ms or more'
                        rule: self >= duration('1ms')
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: atomic
                  groupSize:
                    description: 'Replicas of each retry queue, if they are quorum queues, 1 to 15. Default: the broker''s.'
                    format: int32
                    maximum: 15.0
                    minimum: 1.0
                    type: integer
                  jitter:
                    description: 'Spread the delays, so that messages which failed together are not retried together. Default: none.'
                    properties:
                      percent:
                        description: The largest deviation of a delay in either direction, in percent, 0 to 100.
                        format: int32
                        maximum: 100.0
                        minimum: 0.0
                        type: integer
                      shards:
                        description: How many queues share each delay, 2 to 64; retries times shards is 64 at most.
                        format: int32
                        maximum: 64.0
                        minimum: 2.0
                        type: integer
                    required:
                    - percent
                    - shards
                    type: object
                  mode:
                    description: 'Broker (default): the consumer rejects a failed message, and the broker moves it through the retry queues. Application: the client library publishes to the retry queues itself. Native: the broker delays messages inside the work queue (RabbitMQ 4.3.1 or newer). None: a failed message goes straight to the dead-letter queue.'
                    enum:
                    - Broker
                    - Application
                    - Native
                    - None
                    type: string
                  naming:
                    description: The names of the retry queues.
                    properties:
                      numberFrom:
                        description: The number of the first retry, 0 to 1000. Default 0.
                        format: int32
                        maximum: 1000.0
                        minimum: 0.0
                        type: integer
                      template:
                        description: The name of each retry queue, with {queue} for the work queue and {attempt} for the retry's number or {delay} for its delay; a single retry queue needs neither. Default "{queue}.retry.{attempt}".
                        maxLength: 255
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: 'the name is longer than 255 bytes, the broker''s limit: shorten it'
                          rule: size(bytes(self)) <= 255
                        - message: 'the name contains a control character: remove it'
                          rule: '!self.matches(''\\p{Cc}'')'
                        - message: 'the name starts or ends with whitespace: remove it'
                          rule: self == self.trim()
                        - message: 'the management API can''t address . and ..: choose another name'
                          rule: self != '.' && self != '..'
                        - message: 'names that start with amq. or redrive. are reserved: choose another name'
                          rule: '!self.startsWith(''amq.'') && !self.startsWith(''redrive.'')'
                        - message: only {queue}, {attempt} and {delay} may appear in braces here
                          rule: '!self.replace(''{queue}'', '''').replace(''{attempt}'', '''').replace(''{delay}'', '''').matches(''[{}]'')'
                    type: object
                  native:
                    description: The delays and attempts of mode Native, which takes neither delays nor backoff.
                    properties:
                      attempts:
                        description: The number of retries, 1 to 10000; sets the delivery limit.
                        format: int32
                        maximum: 10000.0
                        minimum: 1.0
                        type: integer
                      max:
                        description: The longest delay.
                        format: duration
                        maxLength: 32
                        minLength: 2
                        pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                        type: string
                        x-kubernetes-validations:
                        - message: 'a duration of zero has no meaning here: write 1ms or more'
                          rule: self >= duration('1ms')
                      min:
                        description: The first delay, and the time by which each further delay grows.
                        format: duration
                        maxLength: 32
                        minLength: 2
                        pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                        type: string
                        x-kubernetes-validations:
                        - message: 'a duration of zero has no meaning here: write 1ms or more'
                          rule: self >= duration('1ms')
                    required:
                    - attempts
                    - max
                    - min
                    type: object
                    x-kubernetes-validations:
                    - message: 'native.max is shorter than native.min: make it longer'
                      rule: self.max >= self.min
                  queueType:
                    description: 'The type of the retry queues: quorum (default) or classic.'
                    enum:
                    - quorum
                    - classic
                    type: string
                type: object
                x-kubernetes-validations:
                - message: 'delays and backoff are mutually exclusive: keep one'
                  rule: '!has(self.delays) || !has(self.backoff)'
                - message: 'delays is empty: list at least one, or choose mode None, or Application if the client never retries'
                  rule: '!has(self.delays) || self.delays.size() > 0 || (has(self.mode) && self.mode == ''Application'')'
                - message: 'all retry queues would have the same name: put {attempt} or {delay} into naming.template'
                  rule: '!has(self.naming) || !has(self.naming.template) || self.naming.template.contains(''{attempt}'') || self.naming.template.contains(''{delay}'') || (has(self.delays) ? self.delays.size() : has(self.backoff) ? self.backoff.steps : 4) < 2'
                - message: 'retries times jitter.shards is more than 64 queues: use fewer retries or fewer shards'
                  rule: '!has(self.jitter) || (has(self.delays) ? self.delays.size() : has(self.backoff) ? self.backoff.steps : 4) * self.jitter.shards <= 64'
                - message: mode Native needs native with min, max and attempts, and no other mode takes it
                  rule: has(self.native) == (has(self.mode) && self.mode == 'Native')
                - message: 'mode Native has no list of delays: use native.min, native.max and native.attempts instead'
                  rule: '!has(self.mode) || self.mode != ''Native'' || !(has(self.delays) || has(self.backoff))'
                - message: 'mode Native has no retry queues: leave out jitter, naming, queueType and groupSize'
                  rule: '!has(self.mode) || self.mode != ''Native'' || !(has(self.jitter) || has(self.naming) || has(self.queueType) || has(self.groupSize))'
                - message: 'mode None has no retries: leave out everything else below retry, or choose another mode'
                  rule: '!has(self.mode) || self.mode != ''None'' || !(has(self.delays) || has(self.backoff) || has(self.jitter) || has(self.naming) || has(self.queueType) || has(self.groupSize))'
                - message: 'classic queues have no replicas: leave out retry.groupSize, or make the queues quorum'
                  rule: '!has(self.groupSize) || !(has(self.queueType) && self.queueType == ''classic'')'
              settings:
                description: 'Where Redrive stores limits and retention times. Default: in a policy with priority 10. Only on RabbitMQ.'
                properties:
                  arguments:
                    description: Store the settings in queue arguments; Redrive creates no policies. Not for an External source.
                    type: object
                  policy:
                    description: Store the settings in policies, so that a change does not recreate a queue.
                    properties:
                      priority:
                        description: The policies' priority; only the highest applies to a queue. Default 10.
                        format: int32
                        maximum: 1000000.0
                        minimum: 0.0
                        type: integer
                    type: object
                type: object
                x-kubernetes-validations:
                - message: set exactly one of arguments, policy
                  rule: '[has(self.arguments), has(self.policy)].filter(set, set).size() == 1'
              source:
                description: The work queue, its exchange and its bindings.
                properties:
                  bindings:
                    description: The bindings of the queue, at most 64. Only on RabbitMQ.
                    items:
                      description: A binding that feeds the work queue.
                      properties:
                        arguments:
                          description: 'The headers that a headers exchange matches, at most 16: strings, whole numbers or booleans. x-match is all (default), any, all-with-x or any-with-x.'
                          maxProperties: 16
                          properties:
                            x-match:
                              description: Whether all headers must match, or any. Headers that begin with x- count only with all-with-x or any-with-x.
                              enum:
                              - all
                              - any
                              - all-with-x
                              - any-with-x
                              type: string
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        exchange:
                          description: 'The exchange to bind to: `source.exchange` or any existing one, such as `amq.topic`. Not the default exchange, which routes to every queue by its name.'
                          maxLength: 255
                          minLength: 1
                          type: string
                          x-kubernetes-validations:
                          - message: 'the name is longer than 255 bytes, the broker''s limit: shorten it'
                            rule: size(bytes(self)) <= 255
                          - message: 'the name contains a control character: remove it'
                            rule: '!self.matches(''\\p{Cc}'')'
                          - message: 'the name starts or ends with whitespace: remove it'
                            rule: self == self.trim()
                          - message: 'the management API can''t address . and ..: choose another name'
                            rule: self != '.' && self != '..'
                          - message: 'the default exchange leads to every queue by its name and takes no other binding: leave this one out, or bind another exchange'
                            rule: self != 'amq.default'
                          - message: 'exchanges that start with redrive. carry no messages: bind another one'
                            rule: '!self.startsWith(''redrive.'')'
                        routingKey:
                          description: 'The routing key, or on a topic exchange the pattern, such as "#" with the quotes. Default: empty.'
                          maxLength: 255
                          type: string
                          x-kubernetes-validations:
                          - message: 'the routing key is longer than 255 bytes, the broker''s limit: shorten it'
                            rule: size(bytes(self)) <= 255
                          - message: 'the routing key contains a control character: remove it'
                            rule: '!self.matches(''\\p{Cc}'')'
                          - message: 'the broker takes at most two # in a topic key: split it into several bindings'
                            rule: self.split('.').filter(word, word == '#').size() <= 2
                      required:
                      - exchange
                      type: object
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                    x-kubernetes-validations:
                    - message: 'a binding is listed twice: remove one'
                      rule: 'self.all(one, has(one.arguments) || self.exists_one(other, !has(other.arguments) && other.exchange == one.exchange && (has(other.routingKey) ? other.routingKey : '''') == (has(one.routingKey) ? one.routingKey : '''')))'
                    - message: 'RabbitMQ can''t list a binding that has arguments and a ~ in its routing key: remove one of them'
                      rule: self.all(one, !has(one.arguments) || !has(one.routingKey) || !one.routingKey.contains('~'))
                  deliveryLimit:
                    description: How many times consumers may crash on or requeue a message before it is dead-lettered as poison, 1 to 10000. Default 20. Only for quorum queues of RabbitMQ.
                    format: int32
                    maximum: 10000.0
                    minimum: 1.0
                    type: integer
                  exchange:
                    description: The exchange that producers publish to. Redrive declares it. Several pipelines may share one. Only on RabbitMQ.
                    properties:
                      name:
                        description: Its name.
                        maxLength: 255
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: 'the name is longer than 255 bytes, the broker''s limit: shorten it'
                          rule: size(bytes(self)) <= 255
                        - message: 'the name contains a control character: remove it'
                          rule: '!self.matches(''\\p{Cc}'')'
                        - message: 'the name starts or ends with whitespace: remove it'
                          rule: self == self.trim()
                        - message: 'the management API can''t address . and ..: choose another name'
                          rule: self != '.' && self != '..'
                        - message: 'names that start with amq. or redrive. are reserved: choose another name'
                          rule: '!self.startsWith(''amq.'') && !self.startsWith(''redrive.'')'
                      type:
                        description: 'How it routes: direct, fanout, headers or topic.'
                        enum:
                        - direct
                        - fanout
                        - headers
                        - topic
                        type: string
                    required:
                    - name
                    - type
                    type: object
                  exclusiveBindings:
                    description: 'True: Redrive treats other bindings of the queue as drift. Default false: applications may add bindings. Only on RabbitMQ.'
                    type: boolean
                  ownership:
                    description: 'Who declares the queue. Shared: the application, or Redrive if it is missing; Redrive applies all settings by policy, so that the queue needs no argument except x-queue-type. Managed (default): Redrive, with the dead-letter settings as arguments. External: only the application; the queue must exist, and Redrive never declares or deletes it. Kafka, SQS and NATS need External.'
                    enum:
                    - Managed
                    - Shared
                    - External
                    type: string
                  queue:
                    description: The work queue. Required, except on NATS, which refuses it. Kafka and SQS take only its name.
                    properties:
                      consumerTimeout:
                        description: 'How long a consumer may take to acknowledge. Default: the broker''s. From RabbitMQ 4.3 on only for quorum queues.'
                        format: duration
                        maxLength: 32
                        minLength: 2
                        pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                        type: string
                        x-kubernetes-validations:
                        - message: 'a duration of zero has no meaning here: write 1ms or more'
                          rule: self >= duration('1ms')
                      groupSize:
                        description: 'Replicas of a quorum queue, 1 to 15. Default: the broker''s. Fixed once declared.'
                        format: int32
                        maximum: 15.0
                        minimum: 1.0
                        type: integer
                      maxLength:
                        description: 'The maximum number of messages in the queue. A full queue refuses new messages and drops none. Default: no limit.'
                        format: int64
                        minimum: 1.0
                        type: integer
                      maxLengthBytes:
                        description: 'The maximum size of all message bodies in the queue, in bytes. From RabbitMQ 4.3, a quorum queue counts headers too. A full queue refuses new messages and drops none. Default: no limit.'
                        format: int64
                        minimum: 1.0
                        type: integer
                      maxPriority:
                        description: 'The highest priority of a classic queue (x-max-priority), 1 to 255. A change recreates the queue. Default: a new queue has no priorities, and an existing queue keeps its priorities.'
                        format: int32
                        maximum: 255.0
                        minimum: 1.0
                        type: integer
                      messageTTL:
                        description: 'How long a message may wait before it is dead-lettered. Default: no limit.'
                        format: duration
                        maxLength: 32
                        minLength: 2
                        pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                        type: string
                        x-kubernetes-validations:
                        - message: 'a duration of zero has no meaning here: write 1ms or more'
                          rule: self >= duration('1ms')
                      name:
                        description: The queue's name. Immutable.
                        maxLength: 255
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: 'the name is longer than 255 bytes, the broker''s limit: shorten it'
                          rule: size(bytes(self)) <= 255
                        - message: 'the name contains a control character: remove it'
                          rule: '!self.matches(''\\p{Cc}'')'
                        - message: 'the name starts or ends with whitespace: remove it'
                          rule: self == self.trim()
                        - message: 'the management API can''t address . and ..: choose another name'
                          rule: self != '.' && self != '..'
                        - message: 'names that start with amq. or redrive. are reserved: choose another name'
                          rule: '!self.startsWith(''amq.'') && !self.startsWith(''redrive.'')'
                      singleActiveConsumer:
                        description: Deliver to one consumer at a time. Default false. Fixed once declared.
                        type: boolean
                      type:
                        description: 'The queue''s type: quorum (default) or classic. Immutable. With ownership Shared or External, an existing classic queue needs no type: status.effective.sourceType shows the type that Redrive has found.'
                        enum:
                        - quorum
                        - classic
                        type: string
                    required:
                    - name
                    type: object
                type: object
              suspend:
                description: Stop all changes on the broker, including the collector on NATS. Deletion still proceeds. Default false.
                type: boolean
              vhost:
                description: The virtual host, which must exist. Default "/". Immutable. Only on RabbitMQ.
                maxLength: 255
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: 'the name is longer than 255 bytes, the broker''s limit: shorten it'
                  rule: size(bytes(self)) <= 255
                - message: 'the name contains a control character: remove it'
                  rule: '!self.matches(''\\p{Cc}'')'
                - message: 'the name starts or ends with whitespace: remove it'
                  rule: self == self.trim()
                - message: 'the management API can''t address . and ..: choose another name'
                  rule: self != '.' && self != '..'
            required:
            - broker
            - source
            type: object
            x-kubernetes-validations:
            - message: 'broker.nats can''t be added or removed, and its stream and consumer are immutable: create a new RetryPipeline'
              rule: has(self.broker.nats) == has(oldSelf.broker.nats) && (!has(self.broker.nats) || self.broker.nats.stream == oldSelf.broker.nats.stream && self.broker.nats.consumer == oldSelf.broker.nats.consumer)
            - message: 'broker.sqs can''t be added or removed, and its region is immutable: create a new RetryPipeline'
              rule: has(self.broker.sqs) == has(oldSelf.broker.sqs) && (!has(self.broker.sqs) || self.broker.sqs.region == oldSelf.broker.sqs.region)
            - message: 'broker.kafka.consumerGroup is immutable: create a new RetryPipeline for another group'
              rule: '!has(self.broker.kafka) || !has(oldSelf.broker.kafka) || (has(self.broker.kafka.consumerGroup) ? self.broker.kafka.consumerGroup : '''') == (has(oldSelf.broker.kafka.consumerGroup) ? oldSelf.broker.kafka.consumerGroup : '''')'
            - message: 'broker.kafka can''t be added or removed: create a new RetryPipeline for another broker'
              rule: has(self.broker.kafka) == has(oldSelf.broker.kafka)
            - message: 'broker.kafka.ledgerTopic is immutable, because replays would repeat the records of the old ledger: create a new RetryPipeline'
              rule: '!has(self.broker.kafka) || !has(oldSelf.broker.kafka) || (has(self.broker.kafka.ledgerTopic) ? self.broker.kafka.ledgerTopic : '''') == (has(oldSelf.broker.kafka.ledgerTopic) ? oldSelf.broker.kafka.ledgerTopic : '''')'
            - message: 'broker.clusterRef is immutable: create a new RetryPipeline for another broker'
              rule: has(self.broker.clusterRef) == has(oldSelf.broker.clusterRef) && (!has(self.broker.clusterRef) || self.broker.clusterRef == oldSelf.broker.clusterRef)
            - message: 'vhost is immutable: create a new RetryPipeline in the other vhost'
              rule: '(has(self.vhost) ? self.vhost : ''/'') == (has(oldSelf.vhost) ? oldSelf.vhost : ''/'')'
            - message: 'source.queue.name is immutable: create a new RetryPipeline for another queue'
              rule: '!has(self.source.queue) || (!has(oldSelf.source.queue) || (self.source.queue.name == oldSelf.source.queue.name))'
            - message: 'source.queue.singleActiveConsumer is fixed once declared: create a new RetryPipeline with another queue name'
              rule: '!has(self.source.queue) || (!has(oldSelf.source.queue) || ((has(self.source.queue.singleActiveConsumer) ? self.source.queue.singleActiveConsumer : false) == (has(oldSelf.source.queue.singleActiveConsumer) ? oldSelf.source.queue.singleActiveConsumer : false)))'
            - message: 'source.queue.groupSize is fixed once declared: create a new RetryPipeline with another queue name'
              rule: '!has(self.source.queue) || (!has(oldSelf.source.queue) || ((has(self.source.queue.groupSize) ? self.source.queue.groupSize : 0) == (has(oldSelf.source.queue.groupSize) ? oldSelf.source.queue.groupSize : 0)))'
            - message: 'recentErrors explains the messages in the retry queues of the modes Broker and Application: leave it out, or use one of these modes'
              rule: '!has(self.recentErrors) || !self.recentErrors || ((!has(self.retry) || !has(self.retry.mode)) || self.retry.mode in [''Broker'', ''Application'']) && ((!has(self.deadLetter) || !has(self.deadLetter.ownership)) || self.deadLetter.ownership != ''External'')'
            - message: 'replayPolicy.originalsRetention applies to the queue that Redrive declares for originals: leave it out, or leave out originalsQueue'
              rule: (!has(self.replayPolicy) || !has(self.replayPolicy.originalsQueue)) || !has(self.replayPolicy.originalsRetention)
            - message: 'the circuit breaker pauses the retry queues of mode Broker: leave out recovery.circuitBreaker, or use that mode'
              rule: (!has(self.recovery) || !has(self.recovery.circuitBreaker)) || ((!has(self.retry) || !has(self.retry.mode)) || self.retry.mode == 'Broker') && ((!has(self.deadLetter) || !has(self.deadLetter.ownership)) || self.deadLetter.ownership != 'External')
            - message: 'recovery replays to the work queue: add WorkQueue to replayPolicy.allowedTargets, or leave out recovery'
              rule: '!has(self.recovery) || (!has(self.replayPolicy) || !has(self.replayPolicy.allowedTargets)) || ''WorkQueue'' in self.replayPolicy.allowedTargets'
            - message: 'recovery.pace.messagesPerSecond is above replayPolicy.maxRate, by default 100: lower the rate, or raise the limit'
              rule: '(!has(self.recovery) || !has(self.recovery.pace)) || !has(self.recovery.pace.messagesPerSecond) || self.recovery.pace.messagesPerSecond <= ((!has(self.replayPolicy) || !has(self.replayPolicy.maxRate)) ? 100 : self.replayPolicy.maxRate)'
            - message: 'quorum queues have priorities without an argument: leave out source.queue.maxPriority, or make the queue classic'
              rule: '!has(self.source.queue) || (!has(self.source.queue.maxPriority) || (has(self.source.queue.type) && self.source.queue.type == ''classic''))'
            - message: 'classic queues have no delivery limit: leave out source.deliveryLimit, or make the queue quorum'
              rule: '!has(self.source.queue) || (!has(self.source.deliveryLimit) || !(has(self.source.queue.type) && self.source.queue.type == ''classic''))'
            - message: 'classic queues have no replicas: leave out source.queue.groupSize, or make the queue quorum'
              rule: '!has(self.source.queue) || (!has(self.source.queue.groupSize) || !(has(self.source.queue.type) && self.source.queue.type == ''classic''))'
            - message: 'the arguments of a Shared or External queue belong to its application: use settings.policy'
              rule: '!has(self.source.ownership) || self.source.ownership == ''Managed'' || !has(self.settings) || !has(self.settings.arguments)'
            - message: 'an application declares a Shared or External queue without these: leave out singleActiveConsumer and groupSize, or use ownership Managed'
              rule: '!has(self.source.queue) || (!has(self.source.ownership) || self.source.ownership == ''Managed'' || !(has(self.source.queue.singleActiveConsumer) && self.source.queue.singleActiveConsumer || has(self.source.queue.groupSize)))'
            - message: 'mergePolicy is for an External source: leave it out'
              rule: '!has(self.mergePolicy) || !self.mergePolicy || (has(self.source.ownership) && self.source.ownership == ''External'')'
            - message: 'classic queues lose what a full dead-letter queue refuses: leave out deadLetter.maxLength, or make source and retry queues quorum'
              rule: '!has(self.source.queue) || (!has(self.deadLetter) || !has(self.deadLetter.maxLength) || !((has(self.source.queue.type) && self.source.queue.type == ''classic'') || has(self.retry) && (has(self.retry.queueType) && self.retry.queueType == ''classic'')))'
            - message: 'mode Native needs a quorum queue: set source.queue.type to quorum, or use mode Broker'
              rule: '!has(self.source.queue) || (!has(self.retry) || !has(self.retry.mode) || self.retry.mode != ''Native'' || !(has(self.source.queue.type) && self.source.queue.type == ''classic''))'
            - message: 'in mode Native retry.native.attempts sets the delivery limit: leave out source.deliveryLimit'
              rule: '!has(self.retry) || !has(self.retry.mode) || self.retry.mode != ''Native'' || !has(self.source.deliveryLimit)'
            - message: 'the dead-letter queue has the work queue''s name: give deadLetter.name another one'
              rule: '!has(self.source.queue) || ((!has(self.deadLetter) || !has(self.deadLetter.name)) || self.deadLetter.name != ''{queue}'' && self.deadLetter.name != self.source.queue.name)'
            - message: 'deleteAdopted has no effect without adopt: set adopt as well, or leave it out'
              rule: '!has(self.deleteAdopted) || !self.deleteAdopted || (has(self.adopt) && self.adopt)'
            - message: 'an External dead-letter queue needs an External work queue: set source.ownership to External'
              rule: '!has(self.deadLetter) || !has(self.deadLetter.ownership) || self.deadLetter.ownership != ''External'' || has(self.source.ownership) && self.source.ownership == ''External'''
            - message: 'a pipeline with an External dead-letter queue has no retries: leave out retry'
              rule: '!has(self.deadLetter) || !has(self.deadLetter.ownership) || self.deadLetter.ownership != ''External'' || !has(self.retry) || has(self.retry.mode) && self.retry.mode == ''None'''
            - message: 'Redrive does not change an External dead-letter queue: leave out retention, groupSize, maxLength and quarantine'
              rule: '!has(self.deadLetter) || !has(self.deadLetter.ownership) || self.deadLetter.ownership != ''External'' || !(has(self.deadLetter.retention) || has(self.deadLetter.groupSize) || has(self.deadLetter.maxLength) || has(self.deadLetter.quarantine) && self.deadLetter.quarantine.size() > 0)'
            - message: 'with an External dead-letter queue Redrive does not change the work queue: keep only ownership, queue.name and queue.type in source'
              rule: '!has(self.source.queue) || (!has(self.deadLetter) || !has(self.deadLetter.ownership) || self.deadLetter.ownership != ''External'' || !(has(self.source.exchange) || has(self.source.bindings) && self.source.bindings.size() > 0 || has(self.source.exclusiveBindings) && self.source.exclusiveBindings || has(self.source.deliveryLimit) || has(self.source.queue.maxLength) || has(self.source.queue.maxLengthBytes) || has(self.source.queue.maxPriority) || has(self.source.queue.messageTTL) || has(self.source.queue.consumerTimeout)))'
            - message: 'with an External dead-letter queue Redrive writes no policy and adopts nothing: leave out settings, mergePolicy and adopt'
              rule: '!has(self.deadLetter) || !has(self.deadLetter.ownership) || self.deadLetter.ownership != ''External'' || !(has(self.settings) || has(self.mergePolicy) && self.mergePolicy || has(self.adopt) && self.adopt)'
            - message: 'on Kafka the application owns its topics: set source.ownership and deadLetter.ownership to External'
              rule: '!has(self.broker.kafka) || has(self.source) && has(self.source.ownership) && self.source.ownership == ''External'' && has(self.deadLetter) && has(self.deadLetter.ownership) && self.deadLetter.ownership == ''External'''
            - message: 'on Kafka, replayPolicy.allowedTargets can list only WorkQueue, Queue and Discard: remove the others'
              rule: '!has(self.broker.kafka) || !(has(self.replayPolicy) && has(self.replayPolicy.allowedTargets)) || self.replayPolicy.allowedTargets.all(target, target in ["WorkQueue","Queue","Discard"])'
            - message: 'deadLetter.name is not a topic name: write at most 249 ASCII letters, digits, dots, hyphens and underscores, and don''t start with two underscores'
              rule: '!has(self.source.queue) || (!has(self.broker.kafka) || (has(self.deadLetter) && has(self.deadLetter.name) ? self.deadLetter.name : ''{queue}.dlq'').replace(''{queue}'', self.source.queue.name).matches(''^[A-Za-z0-9._-]{1,249}$'') && !(has(self.deadLetter) && has(self.deadLetter.name) ? self.deadLetter.name : ''{queue}.dlq'').replace(''{queue}'', self.source.queue.name).startsWith(''__''))'
            - message: 'source.queue.name is not a topic name: write at most 249 ASCII letters, digits, dots, hyphens and underscores, and don''t start with two underscores'
              rule: '!has(self.source.queue) || (!has(self.broker.kafka) || !(has(self.source) && has(self.source.queue) && has(self.source.queue.name)) || self.source.queue.name.matches(''^[A-Za-z0-9._-]{1,249}$'') && !self.source.queue.name.startsWith(''__''))'
            - message: 'broker.kafka.replayTopic is not a topic name: write at most 249 ASCII letters, digits, dots, hyphens and underscores, and don''t start with two underscores'
              rule: '!has(self.broker.kafka) || !(has(self.broker) && has(self.broker.kafka) && has(self.broker.kafka.replayTopic)) || self.broker.kafka.replayTopic.matches(''^[A-Za-z0-9._-]{1,249}$'') && !self.broker.kafka.replayTopic.startsWith(''__'')'
            - message: 'broker.kafka.ledgerTopic is not a topic name: write at most 249 ASCII letters, digits, dots, hyphens and underscores, and don''t start with two underscores'
              rule: '!has(self.broker.kafka) || !(has(self.broker) && has(self.broker.kafka) && has(self.broker.kafka.ledgerTopic)) || self.broker.kafka.ledgerTopic.matches(''^[A-Za-z0-9._-]{1,249}$'') && !self.broker.kafka.ledgerTopic.startsWith(''__'')'
            - message: 'replayPolicy.originalsQueue is not a topic name: write at most 249 ASCII letters, digits, dots, hyphens and underscores, and don''t start with two underscores'
              rule: '!has(self.broker.kafka) || !(has(self.replayPolicy) && has(self.replayPolicy.originalsQueue)) || self.replayPolicy.originalsQueue.matches(''^[A-Za-z0-9._-]{1,249}$'') && !self.replayPolicy.originalsQueue.startsWith(''__'')'
            - message: 'the work topic, dead-letter topic, replayTopic, ledger and originalsQueue must differ: give each its own name'
              rule: '!has(self.source.queue) || (!has(self.broker.kafka) || !((has(self.deadLetter) && has(self.deadLetter.name) ? self.deadLetter.name : ''{queue}.dlq'').replace(''{queue}'', self.source.queue.name) in [(has(self.source) && has(self.source.queue) && has(self.source.queue.name) ? self.source.queue.name : ''''), (has(self.broker) && has(self.broker.kafka) && has(self.broker.kafka.replayTopic) ? self.broker.kafka.replayTopic : ''no replays''), (has(self.broker) && has(self.broker.kafka) && has(self.broker.kafka.ledgerTopic) ? self.broker.kafka.ledgerTopic : (has(self.deadLetter) && has(self.deadLetter.name) ? self.deadLetter.name : ''{queue}.dlq'').replace(''{queue}'', self.source.queue.name) + ''.redrive''), (has(self.replayPolicy) && has(self.replayPolicy.originalsQueue) ? self.replayPolicy.originalsQueue : ''no originals'')]) && !((has(self.source) && has(self.source.queue) && has(self.source.queue.name) ? self.source.queue.name : '''') in [(has(self.broker) && has(self.broker.kafka) && has(self.broker.kafka.replayTopic) ? self.broker.kafka.replayTopic : ''no replays''), (has(self.broker) && has(self.broker.kafka) && has(self.broker.kafka.ledgerTopic) ? self.broker.kafka.ledgerTopic : (has(self.deadLetter) && has(self.deadLetter.name) ? self.deadLetter.name : ''{queue}.dlq'').replace(''{queue}'', self.source.queue.name) + ''.redrive''), (has(self.replayPolicy) && has(self.replayPolicy.originalsQueue) ? self.replayPolicy.originalsQueue : ''no originals'')]) && !((has(self.broker) && has(self.broker.kafka) && has(self.broker.kafka.replayTopic) ? self.broker.kafka.replayTopic : ''no replays'') in [(has(self.broker) && has(self.broker.kafka) && has(self.broker.kafka.ledgerTopic) ? self.broker.kafka.ledgerTopic : (has(self.deadLetter) && has(self.deadLetter.name) ? self.deadLetter.name : ''{queue}.dlq'').replace(''{queue}'', self.source.queue.name) + ''.redrive''), (has(self.replayPolicy) && has(self.replayPolicy.originalsQueue) ? self.replayPolicy.originalsQueue : ''no originals'')]) && !((has(self.broker) && has(self.broker.kafka) && has(self.broker.kafka.ledgerTopic) ? self.broker.kafka.ledgerTopic : (has(self.deadLetter) && has(self.deadLetter.name) ? self.deadLetter.name : ''{queue}.dlq'').replace(''{queue}'', self.source.queue.name) + ''.redrive'') in [(has(self.replayPolicy) && has(self.replayPolicy.originalsQueue) ? self.replayPolicy.originalsQueue : ''no originals'')]))'
            - message: 'the ledger''s default name would be longer than 249 characters: set broker.kafka.ledgerTopic'
              rule: '!has(self.source.queue) || (!has(self.broker.kafka) || has(self.broker.kafka.ledgerTopic) || (has(self.deadLetter) && has(self.deadLetter.name) ? self.deadLetter.name : ''{queue}.dlq'').replace(''{queue}'', self.source.queue.name).size() <= 241)'
            - message: 'adopt does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.adopt))'
            - message: 'deadLetter.additionalQueues does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.deadLetter) && has(self.deadLetter.additionalQueues))'
            - message: 'deadLetter.allowUnknownSettings does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.deadLetter) && has(self.deadLetter.allowUnknownSettings))'
            - message: 'deadLetter.groupSize does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.deadLetter) && has(self.deadLetter.groupSize))'
            - message: 'deadLetter.maxLength does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.deadLetter) && has(self.deadLetter.maxLength))'
            - message: 'deadLetter.parkingLot does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.deadLetter) && has(self.deadLetter.parkingLot))'
            - message: 'deadLetter.quarantine does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.deadLetter) && has(self.deadLetter.quarantine))'
            - message: 'deadLetter.queueType does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.deadLetter) && has(self.deadLetter.queueType))'
            - message: 'deadLetter.retention does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.deadLetter) && has(self.deadLetter.retention))'
            - message: 'deleteAdopted does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.deleteAdopted))'
            - message: 'deletionPolicy does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.deletionPolicy))'
            - message: 'driftPolicy does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.driftPolicy))'
            - message: 'mergePolicy does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.mergePolicy))'
            - message: 'recentErrors does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.recentErrors))'
            - message: 'recovery.circuitBreaker does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.recovery) && has(self.recovery.circuitBreaker))'
            - message: 'recovery.includeUnknownAge does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.recovery) && has(self.recovery.includeUnknownAge))'
            - message: 'recovery.select.firstDeathQueues does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.recovery) && has(self.recovery.select) && has(self.recovery.select.firstDeathQueues))'
            - message: 'recovery.select.reasons does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.recovery) && has(self.recovery.select) && has(self.recovery.select.reasons))'
            - message: 'recovery.select.routingKeys does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.recovery) && has(self.recovery.select) && has(self.recovery.select.routingKeys))'
            - message: 'replayPolicy.originalsMaxBytes does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.replayPolicy) && has(self.replayPolicy.originalsMaxBytes))'
            - message: 'replayPolicy.originalsRetention does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.replayPolicy) && has(self.replayPolicy.originalsRetention))'
            - message: 'replayPolicy.stringHeaders does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.replayPolicy) && has(self.replayPolicy.stringHeaders))'
            - message: 'retry does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.retry))'
            - message: 'settings does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.settings))'
            - message: 'source.bindings does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.source) && has(self.source.bindings))'
            - message: 'source.deliveryLimit does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.source) && has(self.source.deliveryLimit))'
            - message: 'source.exchange does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.source) && has(self.source.exchange))'
            - message: 'source.exclusiveBindings does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.source) && has(self.source.exclusiveBindings))'
            - message: 'source.queue.consumerTimeout does not apply to Kafka: leave it out'
              rule: '!has(self.source.queue) || (!has(self.broker.kafka) || !(has(self.source) && has(self.source.queue) && has(self.source.queue.consumerTimeout)))'
            - message: 'source.queue.groupSize does not apply to Kafka: leave it out'
              rule: '!has(self.source.queue) || (!has(self.broker.kafka) || !(has(self.source) && has(self.source.queue) && has(self.source.queue.groupSize)))'
            - message: 'source.queue.maxLength does not apply to Kafka: leave it out'
              rule: '!has(self.source.queue) || (!has(self.broker.kafka) || !(has(self.source) && has(self.source.queue) && has(self.source.queue.maxLength)))'
            - message: 'source.queue.maxLengthBytes does not apply to Kafka: leave it out'
              rule: '!has(self.source.queue) || (!has(self.broker.kafka) || !(has(self.source) && has(self.source.queue) && has(self.source.queue.maxLengthBytes)))'
            - message: 'source.queue.maxPriority does not apply to Kafka: leave it out'
              rule: '!has(self.source.queue) || (!has(self.broker.kafka) || !(has(self.source) && has(self.source.queue) && has(self.source.queue.maxPriority)))'
            - message: 'source.queue.messageTTL does not apply to Kafka: leave it out'
              rule: '!has(self.source.queue) || (!has(self.broker.kafka) || !(has(self.source) && has(self.source.queue) && has(self.source.queue.messageTTL)))'
            - message: 'source.queue.singleActiveConsumer does not apply to Kafka: leave it out'
              rule: '!has(self.source.queue) || (!has(self.broker.kafka) || !(has(self.source) && has(self.source.queue) && has(self.source.queue.singleActiveConsumer)))'
            - message: 'source.queue.type does not apply to Kafka: leave it out'
              rule: '!has(self.source.queue) || (!has(self.broker.kafka) || !(has(self.source) && has(self.source.queue) && has(self.source.queue.type)))'
            - message: 'vhost does not apply to Kafka: leave it out'
              rule: '!has(self.broker.kafka) || !(has(self.vhost))'
            - message: 'replayPolicy.messagesAre applies only to Kafka and SQS: leave it out'
              rule: has(self.broker.kafka) || has(self.broker.sqs) || !(has(self.replayPolicy) && has(self.replayPolicy.messagesAre))
            - message: 'frameworkHeaders.partition applies only to Kafka: leave it out'
              rule: has(self.broker.kafka) || !(has(self.frameworkHeaders) && has(self.frameworkHeaders.partition))
            - message: 'frameworkHeaders.offset applies only to Kafka: leave it out'
              rule: has(self.broker.kafka) || !(has(self.frameworkHeaders) && has(self.frameworkHeaders.offset))
            - message: 'recovery.select.outdated applies only to Kafka: leave it out'
              rule: has(self.broker.kafka) || !(has(self.recovery) && has(self.recovery.select) && has(self.recovery.select.outdated))
            - message: 'on SQS the application owns its queues: set source.ownership and deadLetter.ownership to External'
              rule: '!has(self.broker.sqs) || has(self.source) && has(self.source.ownership) && self.source.ownership == ''External'' && has(self.deadLetter) && has(self.deadLetter.ownership) && self.deadLetter.ownership == ''External'''
            - message: 'on SQS, replayPolicy.allowedTargets can list only WorkQueue, Queue and Discard: remove the others'
              rule: '!has(self.broker.sqs) || !(has(self.replayPolicy) && has(self.replayPolicy.allowedTargets)) || self.replayPolicy.allowedTargets.all(target, target in ["WorkQueue","Queue","Discard"])'
            - message: 'a pipeline never uses the operator''s rights on AWS: set exactly one of broker.sqs.roleArn and broker.sqs.secretRef'
              rule: '!has(self.broker.sqs) || has(self.broker.sqs.roleArn) != has(self.broker.sqs.secretRef)'
            - message: 'SQS has no periodic scans, because each read hides messages, counts as a receive and can clear your alarms: leave out deadLetter.survey, and run redrive inspect'
              rule: '!has(self.broker.sqs) || !(has(self.deadLetter) && has(self.deadLetter.survey) && self.deadLetter.survey)'
            - message: 'SQS has no recovery, because each read hides messages, counts as a receive and can clear your alarms: leave out recovery, and run redrive replay'
              rule: '!has(self.broker.sqs) || !has(self.recovery)'
            - message: 'broker.sqs.replayTargets has no effect without Queue in replayPolicy.allowedTargets: add it, or leave out the list'
              rule: '!has(self.broker.sqs) || !has(self.broker.sqs.replayTargets) || self.broker.sqs.replayTargets.all(name, has(self.replayPolicy) && has(self.replayPolicy.allowedTargets) && ''Queue'' in self.replayPolicy.allowedTargets)'
            - message: 'broker.sqs.region is not a region: write its code, such as eu-west-1'
              rule: '!has(self.broker.sqs) || !(has(self.broker) && has(self.broker.sqs) && has(self.broker.sqs.region)) || self.broker.sqs.region.matches(''^([a-z]{2}|eusc)(-[a-z]{1,16}){1,2}-[0-9]{1,2}$'')'
            - message: 'broker.sqs.roleArn is not the ARN of a role: write arn:aws:iam::ACCOUNT:role/NAME'
              rule: '!has(self.broker.sqs) || !(has(self.broker) && has(self.broker.sqs) && has(self.broker.sqs.roleArn)) || self.broker.sqs.roleArn.matches(''^arn:aws(-[a-z]+)*:iam::[0-9]{12}:role/[A-Za-z0-9+=,.@_/-]+$'')'
            - message: 'source.queue.name names no queue or Lambda function: write the queue''s name without URL or ARN, function:NAME or function:NAME:ALIAS'
              rule: '!has(self.source.queue) || (!has(self.broker.sqs) || !(has(self.source) && has(self.source.queue) && has(self.source.queue.name)) || self.source.queue.name.matches(''^([A-Za-z0-9_-]{1,80}|[A-Za-z0-9_-]{1,75}[.]fifo|function:[A-Za-z0-9_-]{1,64}(:[A-Za-z0-9_-]{1,128})?)$''))'
            - message: 'deadLetter.name needs the name of a queue, without URL or ARN: write at most 80 ASCII letters, digits, hyphens and underscores, including any suffix .fifo'
              rule: '!has(self.source.queue) || (!has(self.broker.sqs) || (has(self.deadLetter) && has(self.deadLetter.name) ? self.deadLetter.name : ''{queue}.dlq'').replace(''{queue}'', self.source.queue.name).matches(''^([A-Za-z0-9_-]{1,80}|[A-Za-z0-9_-]{1,75}[.]fifo)$''))'
            - message: 'replayPolicy.originalsQueue needs the name of a queue, without URL or ARN: write at most 80 ASCII letters, digits, hyphens and underscores, including any suffix .fifo'
              rule: '!has(self.broker.sqs) || !(has(self.replayPolicy) && has(self.replayPolicy.originalsQueue)) || self.replayPolicy.originalsQueue.matches(''^([A-Za-z0-9_-]{1,80}|[A-Za-z0-9_-]{1,75}[.]fifo)$'')'
            - message: 'broker.sqs.replayTargets names no queue or Lambda function: write the queue''s name without URL or ARN, function:NAME or function:NAME:ALIAS'
              rule: '!has(self.broker.sqs) || !has(self.broker.sqs.replayTargets) || self.broker.sqs.replayTargets.all(name, name.matches(''^([A-Za-z0-9_-]{1,80}|[A-Za-z0-9_-]{1,75}[.]fifo|function:[A-Za-z0-9_-]{1,64}(:[A-Za-z0-9_-]{1,128})?)$''))'
            - message: 'adopt does not apply to SQS: leave it out'
              rule: '!has(self.broker.sqs) || !(has(self.adopt))'
            - message: 'deadLetter.additionalQueues does not apply to SQS: leave it out'
              rule: '!has(self.broker.sqs) || !(has(self.deadLetter) && has(self.deadLetter.additionalQueues))'
            - message: 'deadLetter.allowUnknownSettings does not apply to SQS: leave it out'
              rule: '!has(self.broker.sqs) || !(has(self.deadLetter) && has(self.deadLetter.allowUnknownSettings))'
            - message: 'deadLetter.groupSize does not apply to SQS: leave it out'
              rule: '!has(self.broker.sqs) || !(has(self.deadLetter) && has(self.deadLetter.groupSize))'
            - message: 'deadLetter.maxLength does not apply to SQS: leave it out'
              rule: '!has(self.broker.sqs) || !(has(self.deadLetter) && has(self.deadLetter.maxLength))'
            - message: 'deadLetter.parkingLot does not apply to SQS: leave it out'
              rule: '!has(self.broker.sqs) || !(has(self.deadLetter) && has(self.deadLetter.parkingLot))'
            - message: 'deadLetter.quarantine does not apply to SQS: leave it out'
              rule: '!has(self.broker.sqs) || !(has(self.deadLetter) && has(self.deadLetter.quarantine))'
            - message: 'deadLetter.queueType does not apply to SQS: leave it out'
              rule: '!has(self.broker.sqs) || !(has(self.deadLetter) && has(self.deadLetter.queueType))'
            - message: 'deadLetter.retention does not apply to SQS: leave it out'
              rule: '!has(self.broker.sqs) || !(has(self.deadLetter) && has(self.deadLetter.retention))'
            - message: 'deleteAdopted does not apply to SQS: leave it out'
              rule: '!has(self.broker.sqs) || !(has(self.deleteAdopted))'
            - message: 'deletionPolicy does not apply to SQS: leave it out'
              rule: '!has(self.broker.sqs) || !(has(self.deletionPolicy))'
            - message: 'driftPolicy does not apply to SQS: leave it out'
              rule: '!has(self.broker.sqs) || !(has(self.driftPolicy))'
            - message: 'mergePolicy does not apply to SQS: leave it out'
              rule: '!has(self.broker.sqs) || !(has(self.mergePolicy))'
            - message: 'recentErrors does not apply to SQS: leave it out'
              rule: '!has(self.broker.sqs) || !(has(self.recentErrors))'
            - message: 'replayPolicy.originalsMaxBytes does not apply to SQS: leave it out'
              rule: '!has(self.broker.sqs) || !(has(self.replayPolicy) && has(self.replayPolicy.originalsMaxBytes))'
            - message: 'replayPolicy.originalsRetention does not apply to SQS: leave it out'
              rule: '!has(self.broker.sqs) || !(has(self.replayPolicy) && has(self.replayPolicy.originalsRetention))'
            - message: 'replayPolicy.stringHeaders does not apply to SQS: leave it out'
              rule: '!has(self.broker.sqs) || !(has(self.replayPolicy) && has(self.replayPolicy.stringHeaders))'
            - message: 'retry does not apply to SQS: leave it out'
              rule: '!has(self.broker.sqs) || !(has(self.retry))'
            - message: 'settings does not apply to SQS: leave it out'
              rule: '!has(self.broker.sqs) || !(has(self.settings))'
            - message: 'source.bindings does not apply to SQS: leave it out'
              rule: '!has(self.broker.sqs) || !(has(self.source) && has(self.source.bindings))'
            - message: 'source.deliveryLimit does not apply to SQS: leave it out'
              rule: '!has(self.broker.sqs) || !(has(self.source) && has(self.source.deliveryLimit))'
            - message: 'source.exchange does not apply to SQS: leave it out'
              rule: '!has(self.broker.sqs) || !(has(self.source) && has(self.source.exchange))'
            - message: 'source.exclusiveBindings does not apply to SQS: leave it out'
              rule: '!has(self.broker.sqs) || !(has(self.source) && has(self.source.exclusiveBindings))'
            - message: 'source.queue.consumerTimeout does not apply to SQS: leave it out'
              rule: '!has(self.source.queue) || (!has(self.broker.sqs) || !(has(self.source) && has(self.source.queue) && has(self.source.queue.consumerTimeout)))'
            - message: 'source.queue.groupSize does not apply to SQS: leave it out'
              rule: '!has(self.source.queue) || (!has(self.broker.sqs) || !(has(self.source) && has(self.source.queue) && has(self.source.queue.groupSize)))'
            - message: 'source.queue.maxLength does not apply to SQS: leave it out'
              rule: '!has(self.source.queue) || (!has(self.broker.sqs) || !(has(self.source) && has(self.source.queue) && has(self.source.queue.maxLength)))'
            - message: 'source.queue.maxLengthBytes does not apply to SQS: leave it out'
              rule: '!has(self.source.queue) || (!has(self.broker.sqs) || !(has(self.source) && has(self.source.queue) && has(self.source.queue.maxLengthBytes)))'
            - message: 'source.queue.maxPriority does not apply to SQS: leave it out'
              rule: '!has(self.source.queue) || (!has(self.broker.sqs) || !(has(self.source) && has(self.source.queue) && has(self.source.queue.maxPriority)))'
            - message: 'source.queue.messageTTL does not apply to SQS: leave it out'
              rule: '!has(self.source.queue) || (!has(self.broker.sqs) || !(has(self.source) && has(self.source.queue) && has(self.source.queue.messageTTL)))'
            - message: 'source.queue.singleActiveConsumer does not apply to SQS: leave it out'
              rule: '!has(self.source.queue) || (!has(self.broker.sqs) || !(has(self.source) && has(self.source.queue) && has(self.source.queue.singleActiveConsumer)))'
            - message: 'source.queue.type does not apply to SQS: leave it out'
              rule: '!has(self.source.queue) || (!has(self.broker.sqs) || !(has(self.source) && has(self.source.queue) && has(self.source.queue.type)))'
            - message: 'vhost does not apply to SQS: leave it out'
              rule: '!has(self.broker.sqs) || !(has(self.vhost))'
            - message: 'source.queue is missing: name the work queue in source.queue.name'
              rule: has(self.source.queue) || has(self.broker.nats)
            - message: 'on NATS the application owns its stream and consumer: set source.ownership to External'
              rule: '!has(self.broker.nats) || has(self.source) && has(self.source.ownership) && self.source.ownership == ''External'''
            - message: 'on NATS, replayPolicy.allowedTargets can list only WorkQueue and Discard: remove the others'
              rule: '!has(self.broker.nats) || !(has(self.replayPolicy) && has(self.replayPolicy.allowedTargets)) || self.replayPolicy.allowedTargets.all(target, target in ["WorkQueue","Discard"])'
            - message: 'NATS has no recovery, because a consumer''s counters don''t tell handled messages from terminated ones, so nothing proves that an outage has ended: leave out recovery, and run redrive replay'
              rule: '!has(self.broker.nats) || !has(self.recovery)'
            - message: 'on NATS, each dead-letter queue belongs to one consumer: leave out frameworkHeaders.workQueue'
              rule: '!has(self.broker.nats) || !(has(self.frameworkHeaders) && has(self.frameworkHeaders.workQueue))'
            - message: 'on NATS, Redrive deletes its streams only when they are empty: set deletionPolicy to DeleteIfEmpty or Retain'
              rule: '!has(self.broker.nats) || !has(self.deletionPolicy) || self.deletionPolicy != ''Delete'''
            - message: 'the stream names amq, redrive and REDRIVE_* are reserved: name a stream of the application'
              rule: '!has(self.broker.nats) || !self.broker.nats.stream.matches(''^(amq|redrive|REDRIVE_.*)$'')'
            - message: 'broker.nats.stream is not a name: write printable ASCII without spaces, dots, wildcards, slashes and braces'
              rule: '!has(self.broker.nats) || !(has(self.broker) && has(self.broker.nats) && has(self.broker.nats.stream)) || self.broker.nats.stream.matches(r''^[^[:^graph:].*>/\\{}]+$'')'
            - message: 'broker.nats.consumer is not a name: write printable ASCII without spaces, dots, wildcards, slashes and braces'
              rule: '!has(self.broker.nats) || !(has(self.broker) && has(self.broker.nats) && has(self.broker.nats.consumer)) || self.broker.nats.consumer.matches(r''^[^[:^graph:].*>/\\{}]+$'')'
            - message: 'broker.nats.replaySubject is not a subject to publish to: write printable ASCII without spaces, wildcards and a leading $, such as orders.replay.billing'
              rule: '!has(self.broker.nats) || !(has(self.broker) && has(self.broker.nats) && has(self.broker.nats.replaySubject)) || self.broker.nats.replaySubject.matches(r''^[^[:^graph:].*>$][^[:^graph:].*>]*([.][^[:^graph:].*>]+)*$'')'
            - message: 'adopt does not apply to NATS: leave it out'
              rule: '!has(self.broker.nats) || !(has(self.adopt))'
            - message: 'deadLetter.additionalQueues does not apply to NATS: leave it out'
              rule: '!has(self.broker.nats) || !(has(self.deadLetter) && has(self.deadLetter.additionalQueues))'
            - message: 'deadLetter.allowUnknownSettings does not apply to NATS: leave it out'
              rule: '!has(self.broker.nats) || !(has(self.deadLetter) && has(self.deadLetter.allowUnknownSettings))'
            - message: 'deadLetter.groupSize does not apply to NATS: leave it out'
              rule: '!has(self.broker.nats) || !(has(self.deadLetter) && has(self.deadLetter.groupSize))'
            - message: 'deadLetter.maxLength does not apply to NATS: leave it out'
              rule: '!has(self.broker.nats) || !(has(self.deadLetter) && has(self.deadLetter.maxLength))'
            - message: 'deadLetter.name does not apply to NATS: leave it out'
              rule: '!has(self.broker.nats) || !(has(self.deadLetter) && has(self.deadLetter.name))'
            - message: 'deadLetter.ownership does not apply to NATS: leave it out'
              rule: '!has(self.broker.nats) || !(has(self.deadLetter) && has(self.deadLetter.ownership))'
            - message: 'deadLetter.parkingLot does not apply to NATS: leave it out'
              rule: '!has(self.broker.nats) || !(has(self.deadLetter) && has(self.deadLetter.parkingLot))'
            - message: 'deadLetter.quarantine does not apply to NATS: leave it out'
              rule: '!has(self.broker.nats) || !(has(self.deadLetter) && has(self.deadLetter.quarantine))'
            - message: 'deadLetter.queueType does not apply to NATS: leave it out'
              rule: '!has(self.broker.nats) || !(has(self.deadLetter) && has(self.deadLetter.queueType))'
            - message: 'deadLetter.retention does not apply to NATS: leave it out'
              rule: '!has(self.broker.nats) || !(has(self.deadLetter) && has(self.deadLetter.retention))'
            - message: 'deleteAdopted does not apply to NATS: leave it out'
              rule: '!has(self.broker.nats) || !(has(self.deleteAdopted))'
            - message: 'driftPolicy does not apply to NATS: leave it out'
              rule: '!has(self.broker.nats) || !(has(self.driftPolicy))'
            - message: 'mergePolicy does not apply to NATS: leave it out'
              rule: '!has(self.broker.nats) || !(has(self.mergePolicy))'
            - message: 'recentErrors does not apply to NATS: leave it out'
              rule: '!has(self.broker.nats) || !(has(self.recentErrors))'
            - message: 'replayPolicy.originalsQueue does not apply to NATS: leave it out'
              rule: '!has(self.broker.nats) || !(has(self.replayPolicy) && has(self.replayPolicy.originalsQueue))'
            - message: 'replayPolicy.stringHeaders does not apply to NATS: leave it out'
              rule: '!has(self.broker.nats) || !(has(self.replayPolicy) && has(self.replayPolicy.stringHeaders))'
            - message: 'retry does not apply to NATS: leave it out'
              rule: '!has(self.broker.nats) || !(has(self.retry))'
            - message: 'settings does not apply to NATS: leave it out'
              rule: '!has(self.broker.nats) || !(has(self.settings))'
            - message: 'source.bindings does not apply to NATS: leave it out'
              rule: '!has(self.broker.nats) || !(has(self.source) && has(self.source.bindings))'
            - message: 'source.deliveryLimit does not apply to NATS: leave it out'
              rule: '!has(self.broker.nats) || !(has(self.source) && has(self.source.deliveryLimit))'
            - message: 'source.exchange does not apply to NATS: leave it out'
              rule: '!has(self.broker.nats) || !(has(self.source) && has(self.source.exchange))'
            - message: 'source.exclusiveBindings does not apply to NATS: leave it out'
              rule: '!has(self.broker.nats) || !(has(self.source) && has(self.source.exclusiveBindings))'
            - message: 'source.queue does not apply to NATS: leave it out'
              rule: '!has(self.broker.nats) || !(has(self.source) && has(self.source.queue))'
            - message: 'vhost does not apply to NATS: leave it out'
              rule: '!has(self.broker.nats) || !(has(self.vhost))'
          status:
            default:
              observedGeneration: -1
            description: The status of a pipeline, written by the operator.
            nullable: true
            properties:
              appliedGeneration:
                description: The generation of the spec that was last applied completely. Later differences from it are drift; differences from a newer generation are an edit in progress.
                format: int64
                type: integer
              appliedSpec:
                description: The parts of that spec that concern the broker, without the bindings, which the inventory lists. Redrive repairs this topology while a later edit waits.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              brokerAddressHash:
                description: The SHA-256 of the address at which the operator has reached the broker. Absent after a failed attempt. `redrive status` connects only to this address.
                maxLength: 64
                type: string
              brokerId:
                description: The broker's `internal_cluster_id`, Kafka's cluster id or AWS's ACCOUNT/REGION, recorded at the first contact. If the same reference leads to a broker with another id, Redrive stops all writes.
                maxLength: 255
                type: string
              cleanup:
                description: The progress of the deletion of this resource.
                properties:
                  since:
                    description: When this stage began.
                    format: date-time
                    maxLength: 64
                    type: string
                  stage:
                    description: Proving, Draining, ProvingAgain, or Waiting for a broker or Secret.
                    enum:
                    - Proving
                    - Draining
                    - ProvingAgain
                    - Waiting
                    type: string
                required:
                - since
                - stage
                type: object
              clientContract:
                description: The queues that an application may declare or publish to, exactly as they are declared.
                items:
                  description: A queue that an application may declare or publish to.
                  properties:
                    arguments:
                      description: Its arguments, `x-queue-type` included.
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    name:
                      description: Its name.
                      maxLength: 255
                      type: string
                    type:
                      description: The queue's type.
                      enum:
                      - quorum
                      - classic
                      type: string
                  required:
                  - name
                  - type
                  type: object
                maxItems: 128
                type: array
                x-kubernetes-list-type: atomic
              clusterUid:
                description: The UID of the RabbitmqCluster on which the pipeline was declared, if spec.broker refers to one. If the cluster is recreated, Redrive declares all objects again.
                maxLength: 64
                type: string
              collector:
                description: 'On NATS: the streams and counts of the collector. A count is absent while it is unknown, and can be a lower bound unless it is 0.'
                properties:
                  collected:
                    description: The total of the messages that were copied to the dead-letter queue.
                    format: int64
                    type: integer
                  gone:
                    description: The total of the failed messages that had left their stream before they could be copied.
                    format: int64
                    type: integer
                  missed:
                    description: The messages in the application's stream that have used up their deliveries, and whose advisory never arrived.
                    format: int64
                    type: integer
                  streams:
                    description: The streams that Redrive has declared.
                    items:
                      maxLength: 255
                      type: string
                    maxItems: 8
                    type: array
                    x-kubernetes-list-type: atomic
                  uncopyable:
                    description: The total of the failed messages that were left in their stream, because of their size or their headers.
                    format: int64
                    type: integer
                  uncopyableSequences:
                    description: The stream sequences of the last 10 uncopyable messages.
                    items:
                      format: int64
                      type: integer
                    maxItems: 10
                    type: array
                    x-kubernetes-list-type: atomic
                  waitingAdvisories:
                    description: The advisories that the collector has not handled yet.
                    format: int64
                    type: integer
                type: object
              conditions:
                description: Ready, AtLeastOnce, ConsumersHealthy, DeadLetterTopicHealthy, DeadLetterQueueHealthy, CollectorHealthy, Drifted, Suspended, Stalled, Reconciling.
                items:
                  description: Condition contains details for one aspect of the current state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: lastTransitionTime is the last time the condition transitioned from one status to another. This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: message is a human readable message indicating details about the transition. This may be an empty string.
                      type: string
                    observedGeneration:
                      description: observedGeneration represents the .metadata.generation that the condition was set based upon. For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date with respect to the current state of the instance.
                      format: int64
                      type: integer
                    reason:
                      description: reason contains a programmatic identifier indicating the reason for the condition's last transition. Producers of specific condition types may define expected values and meanings for this field, and whether the values are considered a guaranteed API. The value should be a CamelCase string. This field may not be empty.
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              consumers:
                description: 'With spec.consumerSelector: the releases and the rollouts of those pods.'
                properties:
                  delaysReplays:
                    description: Whether replays wait for the last rollout. They wait for at most ten minutes from its start.
                    type: boolean
                  releases:
                    description: The releases that pods have now, including pending and terminating pods. Empty without a pod.
                    items:
                      description: The images of a pod, without injected sidecars.
                      properties:
                        images:
                          description: The images of its first five containers.
                          items:
                            maxLength: 512
                            type: string
                          maxItems: 5
                          type: array
                          x-kubernetes-list-type: atomic
                      required:
                      - images
                      type: object
                    maxItems: 10
                    type: array
                    x-kubernetes-list-type: atomic
                  rollouts:
                    description: The last ten rollouts, the oldest first.
                    items:
                      description: A change of the pods' images. The release that ran when the operator first saw the pods has no times.
                      properties:
                        finished:
                          description: When the operator saw that no pod of another release was left. Absent if another rollout came first.
                          format: date-time
                          maxLength: 64
                          type: string
                        images:
                          description: The images of its first five containers.
                          items:
                            maxLength: 512
                            type: string
                          maxItems: 5
                          type: array
                          x-kubernetes-list-type: atomic
                        running:
                          description: When its first container began to run.
                          format: date-time
                          maxLength: 64
                          type: string
                        started:
                          description: When its first pod was created.
                          format: date-time
                          maxLength: 64
                          type: string
                      required:
                      - images
                      type: object
                    maxItems: 10
                    type: array
                    x-kubernetes-list-type: atomic
                  selector:
                    description: The selector of the pods. If it changes, the history begins again.
                    maxLength: 4096
                    type: string
                  unknown:
                    description: Why the operator can't see the pods. The releases are then unknown.
                    maxLength: 1024
                    type: string
                required:
                - selector
                type: object
              deadLetters:
                description: The causes of the dead letters, from the last scan. Absent if the queue is empty or is not scanned.
                properties:
                  causes:
                    description: The 10 largest causes, the largest first.
                    items:
                      description: A group of dead letters that have failed for the same reason. `redrive inspect` shows its error message.
                      properties:
                        count:
                          description: The number of messages.
                          format: int64
                          type: integer
                        id:
                          description: The id for select.causes.
                          maxLength: 10
                          type: string
                        since:
                          description: 'In a plan: the first failure with this cause, before any retries. In status.deadLetters: when its first dead letter failed for good, or without a timestamp, when the operator first found it.'
                          format: date-time
                          maxLength: 64
                          type: string
                        summary:
                          description: The error type, or else why the broker dead-lettered the messages.
                          maxLength: 128
                          type: string
                      required:
                      - count
                      - id
                      - summary
                      type: object
                    maxItems: 10
                    type: array
                    x-kubernetes-list-type: atomic
                  depth:
                    description: The depth of the queue that triggered the scan. The next scan follows when it changes.
                    format: int64
                    type: integer
                  errorTypes:
                    description: The 10 most frequent error types, and the rest as "other".
                    items:
                      description: How often a value occurs.
                      properties:
                        count:
                          description: The number of messages with this value.
                          format: int64
                          type: integer
                        value:
                          description: The value, shortened to 255 characters.
                          maxLength: 255
                          type: string
                      required:
                      - count
                      - value
                      type: object
                    maxItems: 11
                    type: array
                    x-kubernetes-list-type: atomic
                  frameworkHash:
                    description: A hash of the frameworkHeaders with which the queue was read. The next scan also follows when they change.
                    maxLength: 64
                    type: string
                  incomplete:
                    description: Why the read has missed messages, or may have. The counts are then lower bounds.
                    maxLength: 1024
                    type: string
                  messages:
                    description: The dead letters, except those of other work queues that share the queue.
                    format: int64
                    type: integer
                  notSurveyed:
                    description: Why the queue was not read.
                    maxLength: 1024
                    type: string
                  oldest:
                    description: When the oldest dead letter failed.
                    format: date-time
                    maxLength: 64
                    type: string
                  retention:
                    description: The queue's message TTL, from its arguments and policies.
                    format: duration
                    maxLength: 32
                    minLength: 2
                    pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                    type: string
                  surveyed:
                    description: When the operator read the queue, or decided not to.
                    format: date-time
                    maxLength: 64
                    type: string
                  topCause:
                    description: The summary and the share of the largest cause.
                    maxLength: 160
                    type: string
                  workQueueUnknown:
                    description: How many of those messages have an unknown work queue, and may belong to another pipeline.
                    format: int64
                    type: integer
                required:
                - depth
                - surveyed
                type: object
              deadLettersCounted:
                description: When the operator first saw the dead-letter queue's count in queues. An equal count is not recorded again.
                format: date-time
                type: string
              drift:
                description: 'Drift: changes that others have made on the broker.'
                properties:
                  count:
                    description: How many times drift was detected since the pipeline was created.
                    format: int64
                    type: integer
                  last:
                    description: The most recent drift.
                    properties:
                      action:
                        description: 'What Redrive did: Repaired, Reported or Blocked.'
                        enum:
                        - Repaired
                        - Reported
                        - Blocked
                        type: string
                      by:
                        description: The broker user who made the change, if the broker reports it.
                        maxLength: 255
                        type: string
                      object:
                        description: The object, such as `queue orders.queue.dlq`.
                        maxLength: 1024
                        type: string
                      time:
                        description: When it was found.
                        format: date-time
                        maxLength: 64
                        type: string
                      what:
                        description: The difference.
                        maxLength: 1024
                        type: string
                    required:
                    - action
                    - object
                    - time
                    - what
                    type: object
                  open:
                    description: 'Up to 256 differences that still exist: 4 bytes each, a hash. A restarted operator does not report them again.'
                    format: byte
                    maxLength: 1368
                    type: string
                required:
                - count
                type: object
              driftDetection:
                description: How soon Redrive detects drift.
                properties:
                  mode:
                    description: Events (the broker reports changes, and Redrive polls as well) or Polling (Redrive only polls).
                    enum:
                    - Events
                    - Polling
                    type: string
                  why:
                    description: Why Redrive reads no events, and what would enable them.
                    maxLength: 1024
                    type: string
                required:
                - mode
                type: object
              earlierReplays:
                description: 'Only from earlier versions: up to 1,000 further replays, 8 bytes each, a hash of name and immutable spec, the newest last.'
                format: byte
                maxLength: 10668
                type: string
              earlierUnapproved:
                description: 'Only from earlier versions: the messages that those replays have moved without approval, for each hour, the newest last.'
                items:
                  description: The messages that the replays of one hour have moved.
                  properties:
                    finished:
                      description: When the last of these replays ended.
                      format: date-time
                      maxLength: 64
                      type: string
                    moved:
                      description: The number of messages.
                      format: int64
                      type: integer
                  required:
                  - finished
                  - moved
                  type: object
                maxItems: 25
                type: array
                x-kubernetes-list-type: atomic
              effective:
                description: The settings that apply, with defaults.
                properties:
                  broker:
                    description: The broker's reference, such as `cluster messaging/rmq` or `secret rabbit-connection`.
                    maxLength: 330
                    type: string
                  deadLetter:
                    description: The dead-letter queue.
                    properties:
                      maxLength:
                        description: The maximum number of dead letters; absent if there is no limit.
                        format: int64
                        type: integer
                      name:
                        description: The queue's name, with placeholders replaced.
                        maxLength: 255
                        type: string
                      ownership:
                        description: External if the application declares the queue; otherwise absent.
                        enum:
                        - Managed
                        - External
                        type: string
                      retention:
                        description: How long a dead letter is kept; absent if Redrive sets no limit, as for a topic. On SQS, the queue's setting.
                        format: duration
                        maxLength: 32
                        minLength: 2
                        pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                        type: string
                      shared:
                        description: Whether other queues or pipelines use this External queue. A replay then leaves messages whose work queue is unknown.
                        type: boolean
                      type:
                        description: The queue's type.
                        enum:
                        - quorum
                        - classic
                        type: string
                    required:
                    - name
                    - type
                    type: object
                  delays:
                    description: The delay of each retry, expanded from a backoff where one is given.
                    items:
                      format: duration
                      maxLength: 32
                      minLength: 2
                      pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                      type: string
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: atomic
                  deletionPolicy:
                    description: What happens on the broker when the resource is deleted.
                    enum:
                    - Retain
                    - DeleteIfEmpty
                    - Delete
                    type: string
                  deliveryLimit:
                    description: The value of source.deliveryLimit that applies; absent for classic queues and in mode Native.
                    format: int32
                    type: integer
                  driftPolicy:
                    description: What Redrive does if others change the pipeline's objects.
                    enum:
                    - Correct
                    - Report
                    type: string
                  jitterPercent:
                    description: The largest deviation of a delay in percent; 0 without jitter.
                    format: int32
                    type: integer
                  mode:
                    description: How failed messages are retried.
                    enum:
                    - Broker
                    - Application
                    - Native
                    - None
                    type: string
                  native:
                    description: The delays and attempts of mode Native.
                    properties:
                      attempts:
                        description: The number of retries, 1 to 10000; sets the delivery limit.
                        format: int32
                        maximum: 10000.0
                        minimum: 1.0
                        type: integer
                      max:
                        description: The longest delay.
                        format: duration
                        maxLength: 32
                        minLength: 2
                        pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                        type: string
                      min:
                        description: The first delay, and the time by which each further delay grows.
                        format: duration
                        maxLength: 32
                        minLength: 2
                        pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                        type: string
                    required:
                    - attempts
                    - max
                    - min
                    type: object
                    x-kubernetes-validations:
                    - message: 'native.max is shorter than native.min: make it longer'
                      rule: self.max >= self.min
                  ownership:
                    description: Who owns the work queue.
                    enum:
                    - Managed
                    - Shared
                    - External
                    type: string
                  replayPolicy:
                    description: Limits for replays.
                    properties:
                      allowBody:
                        description: Whether expressions and samples may read bodies.
                        type: boolean
                      allowedTargets:
                        description: The targets to which a replay may move messages.
                        items:
                          description: Where a replay moves messages to.
                          enum:
                          - WorkQueue
                          - Origin
                          - Quarantine
                          - ParkingLot
                          - Queue
                          - Exchange
                          - Discard
                          type: string
                        maxItems: 7
                        type: array
                        x-kubernetes-list-type: atomic
                      audit:
                        description: Whether a replay needs a durable audit record of each moved message.
                        enum:
                        - BestEffort
                        - Required
                        type: string
                      maxRate:
                        description: The maximum number of messages per second.
                        format: int32
                        type: integer
                      messagesWithoutApproval:
                        description: Messages that may move without approval within 24 hours; absent if there is no limit.
                        format: int64
                        type: integer
                      requireApproval:
                        description: Whether another user must approve a replay that would exceed messagesWithoutApproval.
                        type: boolean
                    required:
                    - allowBody
                    - allowedTargets
                    - audit
                    - maxRate
                    - requireApproval
                    type: object
                  retryType:
                    description: The type of the retry queues.
                    enum:
                    - quorum
                    - classic
                    type: string
                  settings:
                    description: Where Redrive stores limits and retention times.
                    properties:
                      arguments:
                        description: Store the settings in queue arguments; Redrive creates no policies. Not for an External source.
                        type: object
                      policy:
                        description: Store the settings in policies, so that a change does not recreate a queue.
                        properties:
                          priority:
                            description: The policies' priority; only the highest applies to a queue. Default 10.
                            format: int32
                            maximum: 1000000.0
                            minimum: 0.0
                            type: integer
                        type: object
                    type: object
                    x-kubernetes-validations:
                    - message: set exactly one of arguments, policy
                      rule: '[has(self.arguments), has(self.policy)].filter(set, set).size() == 1'
                  shards:
                    description: How many queues share each delay; 1 without jitter.
                    format: int32
                    type: integer
                  sourceType:
                    description: The type of the work queue.
                    enum:
                    - quorum
                    - classic
                    type: string
                  steps:
                    description: The number of retries.
                    format: int32
                    type: integer
                  vhost:
                    description: The virtual host.
                    maxLength: 255
                    type: string
                required:
                - broker
                - deadLetter
                - deletionPolicy
                - driftPolicy
                - jitterPercent
                - mode
                - ownership
                - replayPolicy
                - retryType
                - settings
                - shards
                - sourceType
                - steps
                - vhost
                type: object
              inventory:
                description: The objects of this pipeline on the broker, in groups. Redrive deletes only objects that are listed here and have its ownership marker.
                items:
                  description: Objects of a pipeline on the broker that differ only in their names.
                  properties:
                    arguments:
                      description: 'For bindings of the work queue: the arguments.'
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    deleting:
                      description: Whether Redrive is about to delete them.
                      type: boolean
                    exchange:
                      description: 'For bindings of the work queue: the exchange.'
                      maxLength: 255
                      type: string
                    generation:
                      description: The generation of migrated queues or exchanges; the first one has none.
                      format: int64
                      type: integer
                    kind:
                      description: Queue, Exchange, Policy or Binding.
                      enum:
                      - Queue
                      - Exchange
                      - Policy
                      - Binding
                      type: string
                    names:
                      description: The names of queues, exchanges or policies.
                      items:
                        maxLength: 1024
                        type: string
                      maxItems: 512
                      type: array
                      x-kubernetes-list-type: atomic
                    routingKeys:
                      description: 'For bindings of the work queue: the routing keys.'
                      items:
                        maxLength: 255
                        type: string
                      maxItems: 128
                      type: array
                      x-kubernetes-list-type: atomic
                    state:
                      description: Intended (about to be declared), Created (by Redrive) or Adopted (it existed before).
                      enum:
                      - Intended
                      - Created
                      - Adopted
                      type: string
                  required:
                  - kind
                  - state
                  type: object
                maxItems: 512
                type: array
                x-kubernetes-list-type: atomic
              inventoryUid:
                description: The UID of the resource that the inventory belongs to. A restore from a backup may copy the inventory to a resource with another UID.
                maxLength: 64
                type: string
              lastReplay:
                description: When the last replay by a user has ended. The ReplayHistory with the pipeline's name lists the replays.
                format: date-time
                type: string
              ledger:
                description: 'On Kafka: the ledger, recorded at the first contact. If it is deleted or replaced, the pipeline is not Ready, because replays would repeat records.'
                properties:
                  topic:
                    description: The topic's name.
                    maxLength: 255
                    type: string
                  topicId:
                    description: The topic's id, if the broker reports one.
                    maxLength: 64
                    type: string
                required:
                - topic
                type: object
              observedGeneration:
                description: The generation of the spec that this status describes. A new resource has -1.
                format: int64
                type: integer
              pendingPlan:
                description: An edit that waits for a user's approval.
                properties:
                  hash:
                    description: The hash to put into the annotation `redrive.dev/allow-recreate`.
                    maxLength: 64
                    type: string
                  why:
                    description: Why it waits, and what it would change.
                    maxLength: 1024
                    type: string
                required:
                - hash
                - why
                type: object
              queueProblems:
                description: Up to 8 queues that are unavailable, or whose dead letters are stuck.
                items:
                  description: A queue whose messages don't move.
                  properties:
                    problem:
                      description: Stuck or Unavailable.
                      enum:
                      - Stuck
                      - Unavailable
                      type: string
                    queue:
                      description: The queue.
                      maxLength: 255
                      type: string
                  required:
                  - problem
                  - queue
                  type: object
                maxItems: 8
                type: array
                x-kubernetes-list-type: atomic
              queues:
                description: Messages in each queue, at most a minute old when written.
                items:
                  description: How many messages a queue holds.
                  properties:
                    messages:
                      description: All messages, including those that a consumer or a replay holds unacknowledged.
                      format: int64
                      type: integer
                    name:
                      description: Its name.
                      maxLength: 255
                      type: string
                    ready:
                      description: Messages ready for delivery.
                      format: int64
                      type: integer
                    role:
                      description: Source, Retry, DeadLetter, Quarantine or ParkingLot.
                      enum:
                      - Source
                      - Retry
                      - DeadLetter
                      - Quarantine
                      - ParkingLot
                      type: string
                  required:
                  - name
                  - ready
                  - role
                  type: object
                maxItems: 128
                type: array
                x-kubernetes-list-type: atomic
              recentErrors:
                description: 'With spec.recentErrors: the causes of the messages that are retrying.'
                properties:
                  causes:
                    description: The five most frequent causes, the oldest first.
                    items:
                      description: A cause of retrying messages.
                      properties:
                        id:
                          description: The id that its dead letters will have.
                          maxLength: 10
                          type: string
                        since:
                          description: The time of its earliest error that the operator has seen.
                          format: date-time
                          maxLength: 64
                          type: string
                        summary:
                          description: The error type.
                          maxLength: 128
                          type: string
                      required:
                      - id
                      - since
                      - summary
                      type: object
                    maxItems: 5
                    type: array
                    x-kubernetes-list-type: atomic
                  notRead:
                    description: Why the queue can't be read.
                    maxLength: 1024
                    type: string
                type: object
              recovery:
                description: The state of automatic recovery. Absent without spec.recovery.
                properties:
                  circuitBreaker:
                    description: The circuit breaker's decision. status.retriesPaused shows whether it is applied on the broker.
                    properties:
                      message:
                        description: Why it is in this state.
                        maxLength: 1024
                        type: string
                      since:
                        description: When the circuit breaker entered this state.
                        format: date-time
                        maxLength: 64
                        type: string
                      state:
                        description: Closed, Open, ForcedOpen, WouldOpen in mode Report, or Unavailable if the broker counts no deliveries.
                        enum:
                        - Closed
                        - Open
                        - ForcedOpen
                        - WouldOpen
                        - Unavailable
                        type: string
                    required:
                    - message
                    - since
                    - state
                    type: object
                  due:
                    description: Messages that are due. Absent if the number may have changed since the operator last read the dead-letter queue.
                    format: int64
                    type: integer
                  givenUp:
                    description: Messages that recovery does not replay any more, in the dead-letter queue and in the quarantine queue replay-limit.
                    format: int64
                    type: integer
                  givenUpBecause:
                    description: The same messages by reason, each with its remedy.
                    items:
                      description: Messages that recovery has given up for one reason.
                      properties:
                        count:
                          description: The number of messages.
                          format: int64
                          type: integer
                        reason:
                          description: NoAttemptLeft, Poison, TooOld, BeforeLedger, UnknownAge, DeliveryLimit, NotSelected, Unmovable, Incompatible, Outdated or PossiblyOutdated.
                          maxLength: 64
                          type: string
                        remedy:
                          description: What a user can do.
                          maxLength: 256
                          type: string
                      required:
                      - count
                      - reason
                      - remedy
                      type: object
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: atomic
                  lastAttempt:
                    description: When the operator last created a replay.
                    format: date-time
                    maxLength: 64
                    type: string
                  message:
                    description: What recovery does next, when, and why.
                    maxLength: 1024
                    type: string
                  nextAttempt:
                    description: When recovery tries next. The end of an outage makes that earlier.
                    format: date-time
                    maxLength: 64
                    type: string
                  overload:
                    description: The last overload that recovery has caused. It applies for seven days, or until recovery.pace.messagesPerSecond is added or raised.
                    properties:
                      limit:
                        description: The highest rate of later replays.
                        format: int32
                        type: integer
                      pace:
                        description: The value of recovery.pace.messagesPerSecond at the time.
                        format: int32
                        type: integer
                      rate:
                        description: The rate, in messages per second.
                        format: int32
                        type: integer
                      until:
                        description: When recovery forgets the overload.
                        format: date-time
                        maxLength: 64
                        type: string
                    required:
                    - limit
                    - rate
                    - until
                    type: object
                  rateLimit:
                    description: The highest rate that this replay may reach, in messages per second.
                    format: int32
                    type: integer
                  reason:
                    description: Why recovery is in this state, as one word.
                    maxLength: 64
                    type: string
                  replay:
                    description: The name of the last replay that the operator created.
                    maxLength: 63
                    type: string
                  state:
                    description: 'Idle: there are no messages to replay. Waiting: for the next test, until messages are due, or for a user. Replaying. Blocked: see the reason.'
                    enum:
                    - Idle
                    - Waiting
                    - Replaying
                    - Blocked
                    type: string
                  testedRollout:
                    description: The end of the last rollout after which recovery has tested its waiting and given-up causes.
                    format: date-time
                    maxLength: 64
                    type: string
                  undated:
                    description: The messages without a time of failure that were in the dead-letter queue before recovery watched it.
                    properties:
                      count:
                        description: The number of different messages.
                        format: int64
                        type: integer
                      digest:
                        description: A hash of their fingerprints and of the queue's name.
                        maxLength: 64
                        type: string
                    required:
                    - count
                    - digest
                    type: object
                  validUntil:
                    description: 'After this time the status is out of date: a running operator would have updated it. Absent if recovery plans no next step.'
                    format: date-time
                    maxLength: 64
                    type: string
                required:
                - message
                - reason
                - state
                type: object
              replays:
                description: 'Only from earlier versions: the last 50 replays before the upgrade, the newest last.'
                items:
                  description: A finished replay of the pipeline.
                  properties:
                    approved:
                      description: Whether another user approved it.
                      type: boolean
                    finished:
                      description: When it ended.
                      format: date-time
                      maxLength: 64
                      type: string
                    from:
                      description: A hash of its spec.from, unless that is the dead-letter queue.
                      maxLength: 8
                      type: string
                    moved:
                      description: How many messages it moved, including uncounted ones.
                      format: int64
                      type: integer
                    name:
                      description: The DlqReplay's name.
                      maxLength: 63
                      type: string
                    operation:
                      description: Replay, SetAside or Discard.
                      enum:
                      - Replay
                      - SetAside
                      - Discard
                      - Undo
                      type: string
                    result:
                      description: 'How it ended: the reason of its condition Succeeded.'
                      maxLength: 64
                      type: string
                    specHash:
                      description: The hash of its immutable spec.
                      maxLength: 64
                      type: string
                  required:
                  - finished
                  - moved
                  - name
                  - result
                  - specHash
                  type: object
                maxItems: 50
                type: array
                x-kubernetes-list-type: atomic
              retriesPaused:
                description: Whether rejected messages skip the retry queues, because the circuit breaker is open.
                type: boolean
              stretchedPollInterval:
                description: The approximate time between two polls, if it is longer than the operator's poll interval because polls would take too much of the broker's time. The counts and conditions in this status can be that old.
                format: duration
                maxLength: 32
                minLength: 2
                pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                type: string
              takeOverHash:
                description: A hash of the annotation `redrive.dev/take-over`, recorded after the takeover. The annotation then has no further effect.
                maxLength: 16
                type: string
              takenOver:
                description: 'Only from earlier versions: when this resource first took over the objects of another one.'
                format: date-time
                type: string
              takenOverFrom:
                description: 'Only from earlier versions: the UID of the resource whose objects were taken over.'
                maxLength: 64
                type: string
              unlistedBindings:
                description: Up to 16 exchanges that others have bound to the work queue or the dead-letter queue.
                items:
                  description: An exchange with bindings to a queue of the pipeline that the spec does not list.
                  properties:
                    exchange:
                      description: The exchange.
                      maxLength: 255
                      type: string
                    lost:
                      description: Whether the bindings were deleted with the queue, and are not restored.
                      type: boolean
                    queue:
                      description: The queue.
                      maxLength: 255
                      type: string
                  required:
                  - exchange
                  - lost
                  - queue
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
              unreadable:
                description: Why the settings of a queue keep Redrive from reading its dead letters, and what to change.
                maxLength: 1024
                type: string
            type: object
        required:
        - spec
        title: RetryPipeline
        type: object
        x-kubernetes-validations:
        - message: 'metadata.name is longer than 63 characters: shorten it'
          rule: self.metadata.name.size() <= 63
        - fieldPath: .spec
          message: 'source.queue.type is immutable: create a new RetryPipeline with another queue name. If the queue already has the new type, keep its name: delete this RetryPipeline with deletionPolicy Retain (the default), and apply it again'
          rule: '!has(self.spec.source.queue) || !has(oldSelf.spec.source.queue) || (has(self.spec.source.queue.type) ? self.spec.source.queue.type : ''quorum'') == (has(oldSelf.spec.source.queue.type) ? oldSelf.spec.source.queue.type : ''quorum'') || (!has(oldSelf.spec.source.queue.type) && has(oldSelf.status) && has(oldSelf.status.effective) && oldSelf.status.effective.sourceType == ''classic'')'
    served: true
    storage: true
    subresources:
      status: {}
