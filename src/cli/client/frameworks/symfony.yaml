[declare] options: {queues: {"{queue}": {arguments: {{arguments}}}}}
[Managed] options: {queues: {"{queue}": ~}, auto_setup: false}

retry_strategy: {max_retries: 0}
