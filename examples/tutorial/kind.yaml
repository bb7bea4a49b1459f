# A kind cluster that makes RabbitMQ's node port available as localhost:5672.
apiVersion: kind.x-k8s.io/v1alpha4
kind: Cluster
nodes:
  - role: control-plane
    extraPortMappings:
      - {containerPort: 30672, hostPort: 5672, listenAddress: 127.0.0.1}
