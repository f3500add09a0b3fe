containers:
  app:
    setup:
    - !Debian bookworm
    - !Install [gunicorn, python3-psycopg2]
    environ: { PYTHONUNBUFFERED: 1 }

  postgresql:
    setup:
    - !Debian bookworm
    - !Install [postgresql-15]
    # The JIT compiler and the package's own database are a large part of the image.
    - !Sh rm -r /usr/lib/*/libLLVM* /usr/lib/*/libz3* /usr/lib/postgresql/15/lib/llvmjit* /usr/lib/postgresql/15/lib/bitcode /var/lib/postgresql
    - !EnsureDir /data
    environ: { PATH: "/usr/lib/postgresql/15/bin:/usr/bin:/bin", PGDATA: /data/db, LC_ALL: C.UTF-8 }

commands:
  run: !Command
    description: Run the server at http://localhost:8000
    container: app
    run: gunicorn --bind 0.0.0.0:8000 --threads 4 notes:application

  migrate: !Command
    description: Apply new migrations
    container: app
    run: python3 migrate.py

  database: !Command
    description: Run the database; pass POSTGRES_PASSWORD to all commands with -e
    container: postgresql
    volumes: { /data: !Persistent { name: database, owner-uid: 1, owner-gid: 1 } }
    user-id: 1
    group-id: 1
    run: |
      set -eu
      if [ ! -d "$PGDATA" ]; then
        rm -rf /data/new
        printenv POSTGRES_PASSWORD | initdb --username=postgres --pwfile=/dev/stdin /data/new
        echo 'host all all all scram-sha-256' > /data/new/pg_hba.conf
        mv /data/new "$PGDATA"
      fi
      exec postgres -k /tmp -h 0.0.0.0
