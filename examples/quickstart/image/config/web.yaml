kind: Daemon
variables:
  node: !Name
  listen_host: !DottedName
  base_port: !TcpPort
executable: /node/node
arguments: [/app/web.mjs]
environ:
  CANTAL_PATH: /run/values
  NODE: "@{node}"
  LISTEN_HOST: "@{listen_host}"
  BASE_PORT: "@{base_port}"
fileno-limit: 1024
memory-limit: 128Mi
restart-timeout: 1
kill-timeout: 5
normal-exit-codes: [0]
volumes:
  /usr: !Readonly /usr
  /node: !Readonly /node
  /run: !Tmpfs { size: 1Mi }
  /tmp: !Tmpfs { size: 1Mi }
