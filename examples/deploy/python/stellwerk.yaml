secrets: [POSTGRES_PASSWORD]
prepare: python3 migrate.py

processes:
  web:
    memory: 256Mi
  db:
    command: database
    # Without the project's files, a change of the code does not restart the database.
    files: []
    port: 5432
    # After SIGTERM, PostgreSQL waits until its clients disconnect. After SIGINT, it disconnects them.
    stop-signal: SIGINT
    # It writes all changed pages before it ends.
    stop-within: 60s
    volumes: { /data: data }
