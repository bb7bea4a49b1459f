# Generated from the types in crates/resources/src: UPDATE_CRDS=1 cargo test --test fast crds::
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: replayhistories.redrive.dev
spec:
  group: redrive.dev
  names:
    kind: ReplayHistory
    plural: replayhistories
    singular: replayhistory
  scope: Namespaced
  versions:
  - name: v1alpha1
    schema:
      openAPIV3Schema:
        description: The finished replays of one pipeline. The operator writes it, and it outlasts the replays and the pipeline.
        properties:
          spec:
            description: The finished replays of the pipeline that has the same name.
            properties:
              replays:
                description: The last 100 replays, the oldest first. Within 1 MiB, also the last 100 in which users have moved messages.
                items:
                  description: One replay. That of a user is also recorded when it starts, because its finalizer can be removed before it ends.
                  properties:
                    approvedBy:
                      description: The approver, if the operator accepted an approval.
                      maxLength: 320
                      type: string
                    audited:
                      description: The audit records that the audit stream has confirmed; absent without a stream.
                      format: int64
                      type: integer
                    automatic:
                      description: Whether the pipeline's recovery rule created it.
                      type: boolean
                    cancelledBy:
                      description: The user who cancelled or rejected it, if that is known.
                      maxLength: 320
                      type: string
                    created:
                      description: When it was created.
                      format: date-time
                      maxLength: 64
                      type: string
                    edit:
                      description: Whether it edited its messages. The values of the edit are not recorded.
                      type: boolean
                    failedAgain:
                      description: The moved messages that failed again before it ended.
                      format: int64
                      type: integer
                    finished:
                      description: When it ended. Absent while it runs, or if it was deleted by force.
                      format: date-time
                      maxLength: 64
                      type: string
                    from:
                      description: The queue that it read, as in spec.from.
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    justification:
                      description: The requester's reason.
                      maxLength: 4096
                      type: string
                    keptUntil:
                      description: When its last original expires. Absent if it has kept none, or Redrive does not decide their retention.
                      format: date-time
                      maxLength: 64
                      type: string
                    message:
                      description: What happened, in one sentence.
                      maxLength: 1024
                      type: string
                    moved:
                      description: The messages that it replayed, set aside, quarantined or deleted.
                      format: int64
                      type: integer
                    movedNames:
                      description: The first causes, ids and fingerprints of those messages. A later replay can name them without an error.
                      items:
                        maxLength: 512
                        type: string
                      maxItems: 128
                      type: array
                      x-kubernetes-list-type: atomic
                    name:
                      description: The name of the DlqReplay.
                      maxLength: 63
                      type: string
                    operation:
                      description: Replay, SetAside, Discard or Undo.
                      enum:
                      - Replay
                      - SetAside
                      - Discard
                      - Undo
                      type: string
                    requestedBy:
                      description: The requester.
                      maxLength: 320
                      type: string
                    result:
                      description: The reason of its condition Succeeded.
                      maxLength: 64
                      type: string
                    select:
                      description: Its spec.select. Values that may be personal data are hidden, and long lists are replaced by their length.
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    selected:
                      description: The messages that its plan selected. Absent if it had no plan.
                      format: int64
                      type: integer
                    stayed:
                      description: The selected messages that stayed in the queue.
                      format: int64
                      type: integer
                    to:
                      description: Its target, as in spec.to.
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    uid:
                      description: Its UID, which tells replays of the same name apart.
                      maxLength: 64
                      type: string
                    uncounted:
                      description: Further messages that left the queue while a worker was killed or had lost its connection.
                      format: int64
                      type: integer
                    withoutOriginal:
                      description: The moved messages whose originals could not be kept.
                      format: int64
                      type: integer
                  required:
                  - created
                  - from
                  - justification
                  - message
                  - name
                  - operation
                  - to
                  - uid
                  type: object
                maxItems: 200
                type: array
                x-kubernetes-list-type: atomic
              runs:
                description: 'The last 10,000 replays that must not run again: 8 bytes each, a hash of name and spec, the newest last.'
                format: byte
                maxLength: 106668
                type: string
              unapproved:
                description: The messages that have moved without approval, for each hour, the newest last.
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
            type: object
        required:
        - spec
        title: ReplayHistory
        type: object
    served: true
    storage: true
