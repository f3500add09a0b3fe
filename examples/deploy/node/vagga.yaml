containers:
  app:
    setup:
    - !Debian bookworm
    - !Install [nodejs]

commands:
  run: !Command
    description: Run the server at http://localhost:3000
    container: app
    run: node server.mjs
