// A worker as in RabbitMQ's tutorial on work queues.
package main

import (
	"fmt"
	"log"
	"os"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"
)

type InvalidOrder struct{}

func (InvalidOrder) Error() string { return "invalid order" }

func handle(body []byte) error {
	fmt.Printf("GOT %s\n", body)
	if strings.HasPrefix(string(body), "bad") && os.Getenv("REPAIRED") == "" {
		return fmt.Errorf("can't handle %s: %w", body, InvalidOrder{})
	}
	return nil
}

func failOnError(err error, msg string) {
	if err != nil {
		log.Panicf("%s: %s", msg, err)
	}
}

func main() {
	conn, err := amqp.Dial(os.Getenv("AMQP_URL"))
	failOnError(err, "Failed to connect to RabbitMQ")
	defer conn.Close()
	ch, err := conn.Channel()
	failOnError(err, "Failed to open a channel")
	defer ch.Close()

	// <quickstart> 1 declaration
	q, err := ch.QueueDeclare("orders.queue", true, false, false, false, nil)
	// </quickstart>
	failOnError(err, "Failed to declare a queue")
	err = ch.Qos(1, 0, false)
	failOnError(err, "Failed to set QoS")
	msgs, err := ch.Consume(q.Name, "", false, false, false, false, nil)
	failOnError(err, "Failed to register a consumer")

	for d := range msgs {
		if err := handle(d.Body); err != nil {
			log.Print(err)
			// <quickstart> 2
			// </quickstart>
		}
		d.Ack(false)
	}
}
