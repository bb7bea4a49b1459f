[declare] q, err := ch.QueueDeclare("{queue}", true, false, false, false, amqp.Table{{arguments}})
[Managed] q, err := ch.QueueDeclarePassive("{queue}", true, false, false, false, nil)

[plain] d.Reject(false)
[plain] continue
[cause] if !reportFailure(conn, d, err) {
[cause] 	d.Reject(false)
[cause] 	continue
[cause] }
[cause]
[reporting]
[cause] import (
[cause] 	"errors"
[cause] 	"fmt"
[cause] 	amqp "github.com/rabbitmq/amqp091-go"
[cause] 	"log"
[cause] 	"maps"
[cause] 	"time"
[cause] )
[cause] // reportFailure returns whether the dead-letter queue has accepted a copy with the cause.
[cause] func reportFailure(conn *amqp.Connection, d amqp.Delivery, failure error) bool {
[cause] 	innermost := failure
[cause] 	for depth := 0; depth < 1000 && errors.Unwrap(innermost) != nil; depth++ {
[cause] 		innermost = errors.Unwrap(innermost)
[cause] 	}
[cause] 	headers := amqp.Table{}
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
[sample] 		sample := amqp.Table{}
[sample] 		for _, name := range []string{"x-error-type", "x-error-message", "x-error-time"} {
[sample] 			sample[name] = headers[name]
[sample] 		}
[sample] 		_ = sampler.Confirm(false)
[sample] 		confirmation, err := sampler.PublishWithDeferredConfirm("{errors exchange}", "", false, false, amqp.Publishing{Headers: sample})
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
[cause] 	returns := publisher.NotifyReturn(make(chan amqp.Return, 1))
[routed] 	confirmation, err := publisher.PublishWithDeferredConfirm("{failure exchange}", d.RoutingKey, true, false, amqp.Publishing{
[direct] 	confirmation, err := publisher.PublishWithDeferredConfirm("", "{dlq in code}", true, false, amqp.Publishing{
[cause] 		Headers: headers, Body: d.Body, ContentType: d.ContentType, ContentEncoding: d.ContentEncoding,
[cause] 		DeliveryMode: amqp.Persistent, Priority: d.Priority, MessageId: d.MessageId, CorrelationId: d.CorrelationId,
[cause] 		ReplyTo: d.ReplyTo, Type: d.Type, AppId: d.AppId, Timestamp: d.Timestamp})
[cause] 	if err != nil || !confirmation.Wait() {
[cause] 		log.Print("cannot report the failure: the broker did not confirm the copy")
[cause] 		return false
[cause] 	}
[cause] 	return len(returns) == 0
[cause] }
