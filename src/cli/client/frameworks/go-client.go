[declare] q, err := ch.QueueDeclare("{queue}", true, false, false, false, amqp.Table{{arguments}})
[Managed] q, err := ch.QueueDeclarePassive("{queue}", true, false, false, false, nil)

d.Reject(false)
continue
