from kombu import Queue
[declare] app.conf.task_queues = [Queue("{queue}", queue_arguments={{arguments}})]
[Managed] app.conf.task_queues = [Queue("{queue}", queue_arguments={{arguments}}, no_declare=True)]
app.conf.task_default_queue = "{queue}"

app.conf.task_acks_late = True
app.conf.task_acks_on_failure_or_timeout = False
