# Counts the words of uploaded documents. It runs with `docker compose up` and with `stellwerk deploy`.
x-stores: &stores
  PGHOST: db
  PGUSER: postgres
  PGPASSWORD: ${POSTGRES_PASSWORD:?copy .env.example to .env and fill it in}
  REDIS_HOST: redis

services:
  web:
    build: .
    ports: ["8000:8000"]
    environment:
      <<: *stores
      UPLOAD_TOKEN: ${UPLOAD_TOKEN:?copy .env.example to .env and fill it in}
    depends_on:
      migrate: { condition: service_completed_successfully }
      uploads: { condition: service_started }
    restart: unless-stopped
    # Docker ignores this key. With `replicas`, it could not give the port to both containers.
    x-stellwerk: { instances: 2 }

  uploads:
    build: .
    command: node uploads.mjs
    environment: *stores
    volumes: ["uploads:/uploads"]
    depends_on: &ready
      migrate: { condition: service_completed_successfully }
      redis: { condition: service_healthy }
    restart: unless-stopped

  worker:
    build: .
    command: node worker.mjs
    environment: *stores
    volumes: ["uploads:/uploads"]
    depends_on: *ready
    restart: unless-stopped

  migrate:
    build: .
    command: psql --set ON_ERROR_STOP=1 --single-transaction --file schema.sql
    environment: *stores
    depends_on:
      db: { condition: service_healthy }

  db:
    image: postgres:17
    # For tools on a developer's machine. On a cluster, this port is private.
    ports: ["127.0.0.1:5432:5432"]
    environment:
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?copy .env.example to .env and fill it in}
    volumes: ["db:/var/lib/postgresql/data"]
    healthcheck:
      test: pg_isready --host 127.0.0.1 --username postgres
      interval: 2s
      retries: 30
    restart: unless-stopped

  redis:
    image: redis:7
    # With the default of appendfsync, a crash can lose the last writes.
    command: redis-server --appendonly yes --appendfsync always
    volumes: ["redis:/data"]
    healthcheck:
      test: [CMD, redis-cli, ping]
      interval: 2s
    restart: unless-stopped

volumes:
  db:
  redis:
  uploads:
