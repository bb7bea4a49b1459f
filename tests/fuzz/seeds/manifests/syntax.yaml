%YAML 1.1
---
kind: List
items:
- &a {kind: RetryPipeline, metadata: {name: !!str 010, labels: {a: yes}}}
- <<: *a
  ? spec
  : >-
    text
...
--- [1e3, "\u00e9", ~, !!binary YQ==]
