# RabbitMQ with the topology of ../orders.yaml, for development without Kubernetes. Run in this directory:
#
#   redrive diff -f ../orders.yaml -o definitions > definitions.json
#   docker compose run --rm definitions
#
# The second command starts the broker, waits until it runs, and imports the file. The broker continues to run.
# Instead of the import, on an empty broker, the command can declare the topology itself, and delete it:
#
#   docker compose up --wait rabbitmq
#   redrive apply -f ../orders.yaml --broker http://guest:guest@localhost:15672
#   redrive delete -f ../orders.yaml --broker http://guest:guest@localhost:15672
#
# `docker compose up --wait` without a name would report an error, because the service `definitions` ends after the import.
services:
  rabbitmq:
    image: rabbitmq:4.3-management
    # As root, the health check could create an Erlang cookie that the broker may not read.
    user: rabbitmq
    ports: ["5672:5672", "15672:15672"]
    healthcheck:
      test: [CMD, rabbitmq-diagnostics, check_port_connectivity]
      interval: 3s
      retries: 30
  definitions:
    image: curlimages/curl:8.16.0
    depends_on:
      rabbitmq: {condition: service_healthy}
    volumes: ["./definitions.json:/definitions.json:ro"]
    command: [--fail-with-body, --silent, --show-error, --user, "guest:guest", --header, "content-type: application/json",
              --data-binary, "@/definitions.json", "http://rabbitmq:15672/api/definitions"]
