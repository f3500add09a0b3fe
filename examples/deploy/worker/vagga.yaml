containers:
  app:
    setup:
    - !Debian bookworm
    - !Install [redis-server]
    - !EnsureDir /data
    # For development. In the cluster, Stellwerk sets both for the process "queue".
    environ: { QUEUE_HOST: 127.0.0.1, QUEUE_PORT: 6379 }

commands:
  run: !Command
    description: Process the tasks in the queue
    container: app
    run: sh work.sh

  enqueue: !Command
    description: Add a task
    container: app
    run: [sh, enqueue.sh]

  queue: !Command
    description: Run the queue
    container: app
    volumes: { /data: !Persistent queue }
    run: redis-server --dir /data --appendonly yes
