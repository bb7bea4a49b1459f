[reporting]
import "maps"
import "github.com/rabbitmq/amqp091-go"

type marshaler struct{ amqp.DefaultMarshaler }
[Managed] type noTopology struct{ *amqp.DefaultTopologyBuilder }

func (m marshaler) Unmarshal(d amqp091.Delivery) (*message.Message, error) {
[cause] 	original := d
[cause] 	d.Headers = maps.Clone(d.Headers)
	maps.DeleteFunc(d.Headers, func(_ string, value any) bool { _, isText := value.(string); return !isText })
[plain] 	return m.DefaultMarshaler.Unmarshal(d)
[cause] 	msg, err := m.DefaultMarshaler.Unmarshal(d)
[cause] 	if err == nil {
[cause] 		deliveries.Store(msg, original)
[cause] 	}
[cause] 	return msg, err
}
[Managed] func (noTopology) BuildTopology(*amqp091.Channel, amqp.BuildTopologyParams, amqp.Config, watermill.LoggerAdapter) error {
[Managed] 	return nil
[Managed] }

[settings] amqpConfig.Queue.GenerateName = amqp.GenerateQueueNameConstant("{queue}")
[declare] amqpConfig.Queue.Arguments = map[string]any{{arguments}}
[Managed] amqpConfig.TopologyBuilder = noTopology{}

amqpConfig.Marshaler = marshaler{}
[settings] amqpConfig.Consume.NoRequeueOnNack = true
[cause]
[cause] handler.AddMiddleware(reportFailures(subscriber))
[cause]
[cause] import (
[cause] 	"errors"
[cause] 	"fmt"
[cause] 	"github.com/ThreeDotsLabs/watermill-amqp/v3/pkg/amqp"
[cause] 	"github.com/ThreeDotsLabs/watermill/message"
[cause] 	"github.com/rabbitmq/amqp091-go"
[cause] 	"log"
[cause] 	"maps"
[cause] 	"sync"
[cause] 	"time"
[cause] )
[cause] // deliveries has the AMQP delivery of each message, from Unmarshal until its handler starts.
[cause] var deliveries sync.Map
[cause] func reportFailures(subscriber *amqp.Subscriber) message.HandlerMiddleware {
[cause] 	return func(next message.HandlerFunc) message.HandlerFunc {
[cause] 		return func(msg *message.Message) ([]*message.Message, error) {
[cause] 			d, found := deliveries.LoadAndDelete(msg)
[cause] 			produced, err := next(msg)
[cause] 			if err != nil && found && reportFailure(subscriber.Connection(), d.(amqp091.Delivery), err) {
[cause] 				return nil, nil
[cause] 			}
[cause] 			return produced, err
[cause] 		}
[cause] 	}
[cause] }
[cause] // reportFailure returns whether the dead-letter queue has accepted a copy with the cause.
[cause] func reportFailure(conn *amqp091.Connection, d amqp091.Delivery, failure error) bool {
[cause] 	innermost := failure
[cause] 	for depth := 0; depth < 1000 && errors.Unwrap(innermost) != nil; depth++ {
[cause] 		innermost = errors.Unwrap(innermost)
[cause] 	}
[cause] 	headers := amqp091.Table{}
[cause] 	maps.Copy(headers, d.Headers)
[cause] 	headers["x-error-type"] = fmt.Sprintf("%T", innermost)
[cause] 	headers["x-error-message"] = fmt.Sprintf("%.1000s", failure.Error())
[direct] 	headers["x-error-queue"] = "{queue in code}"
[direct] 	headers["x-original-exchange"] = d.Exchange
[direct] 	headers["x-original-routingKey"] = d.RoutingKey
[direct] 	delete(headers, "CC")
[cause] 	headers["x-error-time"] = time.Now().Unix()
[sample] 	// A sample has only the error, and a lost one does no harm.
[sample] 	if sampler, err := conn.Channel(); err == nil {
[sample] 		sample := amqp091.Table{}
[sample] 		for _, name := range []string{"x-error-type", "x-error-message", "x-error-time"} {
[sample] 			sample[name] = headers[name]
[sample] 		}
[sample] 		_ = sampler.Confirm(false)
[sample] 		confirmation, err := sampler.PublishWithDeferredConfirm("{errors exchange}", "", false, false, amqp091.Publishing{Headers: sample})
[sample] 		if err == nil && confirmation != nil {
[sample] 			confirmation.Wait() // Otherwise a late refusal can close the next channel.
[sample] 		}
[sample] 		_ = sampler.Close()
[sample] 	}
[cause] 	publisher, err := conn.Channel()
[cause] 	if err != nil {
[cause] 		return false
[cause] 	}
[cause] 	defer publisher.Close()
[cause] 	if publisher.Confirm(false) != nil {
[cause] 		return false
[cause] 	}
[routed] 	// The copy is mandatory, so it is returned unless this was the last attempt.
[direct] 	// The copy is mandatory, so it is returned if the queue is missing.
[cause] 	returns := publisher.NotifyReturn(make(chan amqp091.Return, 1))
[routed] 	confirmation, err := publisher.PublishWithDeferredConfirm("{failure exchange}", d.RoutingKey, true, false, amqp091.Publishing{
[direct] 	confirmation, err := publisher.PublishWithDeferredConfirm("", "{dlq in code}", true, false, amqp091.Publishing{
[cause] 		Headers: headers, Body: d.Body, ContentType: d.ContentType, ContentEncoding: d.ContentEncoding,
[cause] 		DeliveryMode: amqp091.Persistent, Priority: d.Priority, MessageId: d.MessageId, CorrelationId: d.CorrelationId,
[cause] 		ReplyTo: d.ReplyTo, Type: d.Type, AppId: d.AppId, Timestamp: d.Timestamp})
[cause] 	if err != nil || !confirmation.Wait() {
[cause] 		log.Print("cannot report the failure: the broker did not confirm the copy")
[cause] 		return false
[cause] 	}
[cause] 	return len(returns) == 0
[cause] }
