kind: Daemon
variables:
  node: !Name
executable: /node/node
arguments: [/app/worker.mjs]
environ:
  CANTAL_PATH: /run/values
  NODE: "@{node}"
memory-limit: 128Mi
restart-timeout: 1
kill-timeout: 5
normal-exit-codes: [0]
volumes:
  /usr: !Readonly /usr
  /node: !Readonly /node
  /run: !Tmpfs { size: 1Mi }
  /tmp: !Tmpfs { size: 1Mi }
