import "maps"
import "github.com/rabbitmq/amqp091-go"

type marshaler struct{ amqp.DefaultMarshaler }
[Managed] type noTopology struct{ *amqp.DefaultTopologyBuilder }

func (m marshaler) Unmarshal(d amqp091.Delivery) (*message.Message, error) {
	maps.DeleteFunc(d.Headers, func(_ string, value any) bool { _, isText := value.(string); return !isText })
	return m.DefaultMarshaler.Unmarshal(d)
}
[Managed] func (noTopology) BuildTopology(*amqp091.Channel, amqp.BuildTopologyParams, amqp.Config, watermill.LoggerAdapter) error {
[Managed] 	return nil
[Managed] }

amqpConfig.Queue.GenerateName = amqp.GenerateQueueNameConstant("{queue}")
[declare] amqpConfig.Queue.Arguments = map[string]any{{arguments}}
[Managed] amqpConfig.TopologyBuilder = noTopology{}

amqpConfig.Marshaler = marshaler{}
amqpConfig.Consume.NoRequeueOnNack = true
