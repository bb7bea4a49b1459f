# Generated from the types in crates/resources/src: UPDATE_CRDS=1 cargo test --test fast crds::
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: auditrecordsets.redrive.dev
spec:
  group: redrive.dev
  names:
    kind: AuditRecordSet
    plural: auditrecordsets
    singular: auditrecordset
  scope: Namespaced
  versions:
  - name: v1alpha1
    schema:
      openAPIV3Schema:
        description: Audit records of one replay, which redrive audit prints. A replay worker writes them, and they outlast the replay.
        properties:
          spec:
            description: Some audit records of one replay.
            properties:
              records:
                description: 'Each line is a batch of records in base64: one JSON object per line, compressed with raw deflate. Lines can only be added.'
                maxLength: 1048576
                type: string
                x-kubernetes-validations:
                - message: audit records can't be changed or removed
                  rule: self.startsWith(oldSelf)
            required:
            - records
            type: object
        required:
        - spec
        title: AuditRecordSet
        type: object
    served: true
    storage: true
