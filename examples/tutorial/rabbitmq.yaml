# A single RabbitMQ node without storage, and the Secret with which Redrive connects to it. For the tutorial only.
apiVersion: v1
kind: Secret
metadata: {name: rabbit-connection}
stringData:
  uri: http://rabbitmq.default.svc:15672
  username: redrive
  password: redrive
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: rabbitmq}
spec:
  selector:
    matchLabels: {app: rabbitmq}
  template:
    metadata:
      labels: {app: rabbitmq}
    spec:
      containers:
        - name: rabbitmq
          image: rabbitmq:4.3-management
          env:
            - name: RABBITMQ_DEFAULT_USER
              valueFrom: {secretKeyRef: {name: rabbit-connection, key: username}}
            - name: RABBITMQ_DEFAULT_PASS
              valueFrom: {secretKeyRef: {name: rabbit-connection, key: password}}
          readinessProbe:
            tcpSocket: {port: 5672}
---
apiVersion: v1
kind: Service
metadata: {name: rabbitmq}
spec:
  type: NodePort
  selector: {app: rabbitmq}
  ports:
    - {name: amqp, port: 5672, nodePort: 30672}
    - {name: management, port: 15672}
