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
    volumes: { /data: data }
