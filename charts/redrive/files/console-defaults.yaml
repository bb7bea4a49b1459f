# Generated from values.yaml by `make chart`.
approvals:
  names: ''
awsRoles: {}
clusterName: ''
enabled: false
extraEnv: []
groups: []
hostNetwork: false
httpRoute:
  enabled: false
  parentRefs: []
  requestTimeout: ''
ingress:
  annotations: {}
  className: ''
  enabled: false
  tlsSecretName: ''
minScanIntervalSeconds: 30
namespaces: []
networkPolicy:
  from: []
  provider:
    ports:
    - 443
    to: []
oidc:
  caSecretName: ''
  clientId: ''
  groupsClaim: groups
  issuer: ''
  scopes: []
  secretName: ''
  usernameClaim: email
  usernamePrefix: ''
port: 8080
resources:
  limits:
    memory: 512Mi
  requests:
    cpu: 50m
    memory: 128Mi
scanMemoryMiB: 256
secrets: {}
sessionSeconds: 3600
url: ''
