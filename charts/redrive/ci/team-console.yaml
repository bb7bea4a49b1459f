# The team console behind an Ingress.
console:
  enabled: true
  url: https://redrive.example.com
  oidc:
    issuer: https://id.example.com
    clientId: redrive
    secretName: redrive-oidc
    caSecretName: company-ca
  groups: [oncall, leads]
  secrets:
    shop: [rabbit-replay]
  approvals:
    names: SameAsCluster
  ingress:
    enabled: true
    className: internal
    tlsSecretName: redrive-tls
  networkPolicy:
    from:
      - namespaceSelector:
          matchLabels: {kubernetes.io/metadata.name: ingress}
networkPolicy:
  enabled: true
