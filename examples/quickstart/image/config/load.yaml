kind: Daemon
variables:
  node: !Name
  rate: !Name
  target_host: !DottedName
  target_port: !TcpPort
  target_count: !Name
executable: /node/node
arguments: [/app/load.mjs]
environ:
  CANTAL_PATH: /run/values
  NODE: "@{node}"
  RATE: "@{rate}"
  TARGET_HOST: "@{target_host}"
  TARGET_PORT: "@{target_port}"
  TARGET_COUNT: "@{target_count}"
memory-limit: 128Mi
restart-timeout: 1
kill-timeout: 5
normal-exit-codes: [0]
volumes:
  /usr: !Readonly /usr
  /node: !Readonly /node
  /run: !Tmpfs { size: 1Mi }
  /tmp: !Tmpfs { size: 1Mi }
