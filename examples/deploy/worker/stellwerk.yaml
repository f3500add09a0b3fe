processes:
  worker: { instances: 2, memory: 32Mi, port: none }
  queue:
    # Only the processes of this app can connect, so Redis needs no password.
    run: redis-server --dir /data --appendonly yes --protected-mode no
    files: []
    port: 6379
    memory: 128Mi
    volumes: { /data: queue }

jobs:
  report: { run: sh enqueue.sh report, at: "* * * * *" }
