// A router with the default marshaler, and with Watermill's middleware for retries and a poison queue.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill-amqp/v3/pkg/amqp"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/message/router/middleware"
	"github.com/ThreeDotsLabs/watermill/message/router/plugin"
)

func handle(msg *message.Message) error {
	fmt.Printf("GOT %s\n", msg.Payload)
	if strings.HasPrefix(string(msg.Payload), "bad") && os.Getenv("REPAIRED") == "" {
		return fmt.Errorf("can't handle %s", msg.Payload)
	}
	return nil
}

func publish(publisher message.Publisher) {
	for number := range 20 {
		kind := "ok"
		if number%4 == 1 {
			kind = "bad"
		}
		payload := fmt.Appendf(nil, "%s-%02d", kind, number)
		check(publisher.Publish("orders", message.NewMessage(watermill.NewUUID(), payload)))
	}
}

func consume(config amqp.Config, publisher message.Publisher, logger watermill.LoggerAdapter) {
	subscriber, err := amqp.NewSubscriber(config, logger)
	check(err)
	// The publisher declares no queue.
	check(subscriber.SubscribeInitialize("poison"))
	poisonQueue, err := middleware.PoisonQueue(publisher, "poison")
	check(err)
	retry := middleware.Retry{MaxRetries: 2, InitialInterval: 100 * time.Millisecond, MaxInterval: time.Second, Multiplier: 2}

	router, err := message.NewRouter(message.RouterConfig{}, logger)
	check(err)
	router.AddPlugin(plugin.SignalsHandler)
	router.AddMiddleware(poisonQueue, retry.Middleware)
	router.AddConsumerHandler("bill", "orders", subscriber, handle)
	check(router.Run(context.Background()))
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func main() {
	logger := watermill.NewStdLogger(false, false)
	url := os.Getenv("AMQP_URL")
	config := amqp.NewDurableQueueConfig(url)
	publisher, err := amqp.NewPublisher(config, logger)
	check(err)
	if os.Args[len(os.Args)-1] == "publish" {
		publish(publisher)
	} else {
		consume(config, publisher, logger)
	}
	check(publisher.Close())
}
