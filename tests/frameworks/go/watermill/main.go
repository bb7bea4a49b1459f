// A router with one handler, as in Watermill's getting started guide.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill-amqp/v3/pkg/amqp"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/message/router/plugin"
)

// <quickstart> 1 2 3
// </quickstart>

type InvalidOrder struct{}

func (InvalidOrder) Error() string { return "invalid order" }

func handle(msg *message.Message) error {
	fmt.Printf("GOT %s\n", msg.Payload)
	if strings.HasPrefix(string(msg.Payload), "bad") && os.Getenv("REPAIRED") == "" {
		return fmt.Errorf("can't handle %s: %w", msg.Payload, InvalidOrder{})
	}
	return nil
}

func main() {
	logger := watermill.NewStdLogger(false, false)
	amqpConfig := amqp.NewDurableQueueConfig(os.Getenv("AMQP_URL"))
	// <quickstart> 4 declaration
	// </quickstart>
	// <quickstart> 5
	// </quickstart>
	subscriber, err := amqp.NewSubscriber(amqpConfig, logger)
	if err != nil {
		panic(err)
	}

	router, err := message.NewRouter(message.RouterConfig{}, logger)
	if err != nil {
		panic(err)
	}
	router.AddPlugin(plugin.SignalsHandler)
	handler := router.AddConsumerHandler("orders", "orders.queue", subscriber, handle)
	// <quickstart> 6
	_ = handler
	// </quickstart>
	if err := router.Run(context.Background()); err != nil {
		panic(err)
	}
}
