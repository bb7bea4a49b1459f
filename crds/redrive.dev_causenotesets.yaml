# Generated from the types in crates/resources/src: UPDATE_CRDS=1 cargo test --test fast crds::
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: causenotesets.redrive.dev
spec:
  group: redrive.dev
  names:
    kind: CauseNoteSet
    plural: causenotesets
    singular: causenoteset
  scope: Namespaced
  versions:
  - name: v1alpha1
    schema:
      openAPIV3Schema:
        description: The notes and owners of the causes of one pipeline's dead letters. The console writes it.
        properties:
          spec:
            description: The notes on the causes of the pipeline that has the same name.
            properties:
              notes:
                description: At most 50 notes, one for each cause or variant.
                items:
                  description: The note and the owner of one cause.
                  properties:
                    cause:
                      description: The id of the cause or variant, as `redrive inspect` shows it.
                      maxLength: 17
                      pattern: ^[b-df-hj-np-tv-xz]{10}(-[b-df-hj-np-tv-xz]{6})?$
                      type: string
                    owner:
                      description: The user or team that handles the cause, at most 100 characters. It is not verified.
                      maxLength: 100
                      type: string
                    saved:
                      description: When a console last saved the note.
                      format: date-time
                      maxLength: 64
                      type: string
                    summary:
                      description: The name of the cause, such as its error type. It identifies the cause after its messages have left the queue.
                      maxLength: 160
                      type: string
                    text:
                      description: Plain text, at most 2,000 characters.
                      maxLength: 2000
                      type: string
                  required:
                  - cause
                  type: object
                maxItems: 50
                type: array
                x-kubernetes-list-map-keys:
                - cause
                x-kubernetes-list-type: map
            type: object
        required:
        - spec
        title: CauseNoteSet
        type: object
    served: true
    storage: true
