# Small Compose projects with the forms that public files use most. steps.ts describes the keys, and adds the anchors
# `probe` and `web`. In scripts, `on SERVICE COMMAND` runs the command in another service, which it reaches by name.

written-files:
  compose: |
    services:
      web: {<<: *web, environment: {EDITION: "${EDITION}"}}
      other: *probe
  files: {.env: EDITION=1}
  write: mkdir -p /var/lib/board; echo web > /var/lib/board/note; rm /etc/group; on other 'echo other > /tmp/note'
  read: cat /var/lib/board/note; ls /etc/group; on other 'cat /tmp/note'
  edit: {.env: EDITION=2}
  differs:
    reason: The values of env files are secrets, and written files outlast a changed secret.
    redeploy: "web\nls: /etc/group: No such file or directory\nother"

unchanged:
  compose: |
    services:
      web: *web
  write: echo kept > /note; chmod 600 /note; chown 70:70 /note /etc/passwd; ln -s /note /link
  read: cat /link; stat -c '%a %u:%g' /note /etc/passwd

large-file:
  compose: |
    services:
      web: {<<: *web, mem_limit: 32m}
  write: dd if=/dev/zero of=/tmp/big bs=1M count=48 conv=fsync 2> /dev/null
  read: stat -c %s /tmp/big

named-volume:
  compose: |
    services:
      web: {<<: *web, volumes: ["data:/data"], environment: ["EDITION=${EDITION}"]}
    volumes: {data: }
  files: {.env: EDITION=1}
  write: echo row > /data/table
  read: cat /data/table; echo $EDITION
  edit: {.env: EDITION=2}

shared-volume:
  compose: |
    services:
      web: {<<: *web, volumes: ["uploads:/uploads:ro"]}
      worker: {<<: *probe, volumes: ["uploads:/out"]}
    volumes: {uploads: {driver: local}}
  write: on worker 'echo picture > /out/a'
  read: cat /uploads/a; touch /uploads/b

long-volumes:
  compose: |
    services:
      web:
        <<: *web
        volumes:
          - {type: volume, source: data, target: /data}
          - {type: bind, source: ./settings, target: /settings, read_only: true}
    volumes: {data: }
  files: {settings/mode: first}
  write: echo row > /data/table
  read: cat /data/table /settings/mode; touch /settings/x
  edit: {settings/mode: second}

anonymous-volume:
  compose: |
    services:
      web: {<<: *web, volumes: [/data], environment: {EDITION: "${EDITION}"}}
  files: {.env: EDITION=1}
  write: echo row > /data/table
  read: cat /data/table
  edit: {.env: EDITION=2}

image-volume:
  compose: |
    services:
      web: {<<: *built, build: .}
  files:
    Dockerfile: |
      FROM probe:1
      RUN mkdir /store && echo seed > /store/first
      VOLUME /store
      COPY edition /
    edition: "1"
  write: echo row > /store/second
  read: cat /store/first /store/second /edition
  edit: {edition: "2"}

data-folder:
  compose: |
    services:
      web: {<<: *web, volumes: ["./data:/var/lib/app"], environment: {EDITION: "${EDITION}"}}
  files: {.env: EDITION=1}
  write: echo row > /var/lib/app/table
  read: cat /var/lib/app/table
  edit: {.env: EDITION=2}

tracked-data-folder:
  compose: |
    services:
      web: {<<: *web, volumes: ["./db:/db"]}
  files: {db/001.sql: one}
  write: echo own > /db/state
  read: ls /db; cat /db/*
  edit: {db/001.sql: changed, db/002.sql: two}

bound-folder:
  compose: |
    services:
      web: {<<: *web, volumes: ["./www:/srv/www"]}
  files: {www/index.html: first}
  write: chown -R node /srv/www; echo made > /srv/www/made.html
  read: cat /srv/www/*.html
  edit: {www/index.html: second}
  differs:
    reason: A release replaces the folder with that of the project. The deployment warns of that.
    redeploy: second

bound-file:
  compose: |
    services:
      web: {<<: *web, volumes: ["./app.conf:/etc/app.conf:ro", "./run.sh:/usr/local/bin/run.sh:ro"]}
  files: {app.conf: first, run.sh: "#!/bin/sh\necho runs"}
  modes: {run.sh: 0o755}
  read: cat /etc/app.conf; run.sh; (echo more >> /etc/app.conf) 2> /dev/null || echo refused
  edit: {app.conf: second}

private-files:
  compose: |
    services:
      web: {<<: *web, volumes: ["./deploy.key:/keys/deploy.key:ro", "./ssh:/home/ssh:ro"]}
  files: {deploy.key: key, ssh/id_ed25519: id, ssh/config: config}
  modes: {deploy.key: 0o600, ssh/id_ed25519: 0o400}
  read: stat -c '%a %n' /keys/deploy.key /home/ssh/*; cat /keys/deploy.key /home/ssh/id_ed25519

interpolation:
  compose: |
    services:
      web:
        <<: *web
        environment:
          A: ${SET}
          B: ${UNSET:-default}
          C: ${EMPTY-default}
          D: $SET and $$SET
          E: ${SET:+other}
          F: ${UNSET:-${SET:?is needed}}
  files: {.env: "SET=one\nEMPTY="}
  read: echo "$A|$B|$C|$D|$E|$F"
  edit: {.env: "SET=two\nEMPTY=full\nUNSET=given"}

env-file:
  compose: |
    services:
      web:
        <<: *web
        env_file: [common.env, {path: missing.env, required: false}]
        environment: [B=own, PASSED, ABSENT]
  files: {common.env: "A='two words'\nB=common\n# comment\nC=\"x=y\"", .env: PASSED=through}
  read: echo "$A|$B|$C|$PASSED|${ABSENT-unset}|${PORT-unset}"
  edit: {common.env: A=changed}

names:
  compose: |
    services:
      web: {<<: *web, links: ["db:database"], networks: [back]}
      db:
        <<: *probe
        container_name: Shop_DB
        hostname: store
        expose: ["8080"]
        networks: {back: {aliases: [db.internal]}}
    networks: {back: {driver: bridge}}
  read: for name in db database Shop_DB store db.internal; do on $name hostname; done

dns:
  compose: |
    services:
      web: {<<: *web, depends_on: [api]}
      api: {<<: *probe, environment: {WHO: api}}
  read: |
    for server in 127.0.0.11 ""; do
      on "$(nslookup -type=a api $server | sed -n 's/^Address: \([0-9.]*\)$/\1/p')" 'echo $WHO'
    done

extra-hosts:
  compose: |
    services:
      web: {<<: *web, extra_hosts: ["mail:192.0.2.25", "host.docker.internal:host-gateway"]}
  read: grep mail /etc/hosts | tr -s '\t' ' '; grep -c host.docker.internal /etc/hosts

healthy-dependency:
  compose: |
    services:
      web:
        <<: *web
        command: [sh, -c, "[ -e /first ] || on db 'cat /ready' > /first; exec serve"]
        depends_on: {db: {condition: service_healthy}}
      db:
        <<: *probe
        command: [sh, -c, "(sleep 1; echo ready > /ready) & exec serve"]
        healthcheck: {test: [CMD-SHELL, test -e /ready], interval: 1s, retries: 60}
  read: cat /first

migration:
  compose: |
    services:
      web:
        <<: *web
        volumes: ["data:/data"]
        depends_on: {migrate: {condition: service_completed_successfully}}
      migrate:
        image: probe:1
        command: sh -c 'cp -n /steps/* /data'
        volumes: ["data:/data", "./steps:/steps:ro"]
    volumes: {data: }
  files: {steps/1: one}
  read: cat /data/*
  edit: {steps/2: two}

command-and-entrypoint:
  compose: |
    services:
      web: {<<: *web, command: 'serve "two words" ${WORD} $$HOME'}
      other: {<<: *probe, entrypoint: [serve, first], command: [second]}
  files: {.env: WORD=one}
  read: echo "$WORDS"; on other 'echo "$WORDS"'
  edit: {.env: WORD=two}

user:
  compose: |
    services:
      web: {<<: *web, user: node, working_dir: /srv/app, group_add: ["44"]}
      other: {<<: *probe, user: "70:999"}
  write: echo own > /tmp/note
  read: id -u; id -G; echo $STARTED_IN; cat /tmp/note; touch /etc/x; on other 'id -u; id -g'

volume-of-a-user:
  compose: |
    services:
      web: {<<: *built, build: {context: ., dockerfile: docker/Dockerfile}, volumes: ["data:/data"]}
    volumes: {data: }
  files:
    docker/Dockerfile: |
      FROM probe:1
      RUN mkdir /data && chown node:node /data
      USER node
  write: echo row > /data/table
  read: stat -c '%u:%g' /data /data/table; cat /data/table

build-target:
  compose: |
    services:
      web: {<<: *built, build: {context: ./app, target: production, args: {GREETING: "${GREETING}"}}}
  files:
    .env: GREETING=hello
    app/Dockerfile: |
      FROM probe:1 AS production
      ARG GREETING
      RUN echo $GREETING > /greeting
      FROM production
      RUN echo development > /greeting
  read: cat /greeting
  edit: {.env: GREETING=howdy}

read-only:
  compose: |
    services:
      web: {<<: *web, read_only: true, tmpfs: [/tmp], volumes: ["data:/data"]}
    volumes: {data: }
  write: echo passing > /tmp/note; echo row > /data/table
  read: cat /tmp/note /data/table; touch /x

secrets-and-configs:
  compose: |
    services:
      web: {<<: *web, secrets: [password], configs: [{source: site, target: /etc/site.conf}]}
    secrets: {password: {file: ./password.txt}}
    configs: {site: {file: ./site.conf}}
  files: {password.txt: first, site.conf: first}
  read: cat /run/secrets/password /etc/site.conf
  edit: {password.txt: second, site.conf: second}

limits:
  compose: |
    services:
      web:
        <<: *web
        init: true
        shm_size: 16m
        ulimits: {nofile: {soft: 2000, hard: 3000}}
        logging: {driver: json-file, options: {max-size: 1m}}
  read: ulimit -Sn; ulimit -Hn; df -k /dev/shm | awk 'NR == 2 {print $2}'; [ $SERVER_PID = 1 ] || echo below an init

stop-signal:
  compose: |
    services:
      web:
        <<: *web
        stop_signal: SIGUSR1
        stop_grace_period: 20s
        command: [sh, -c, "trap 'echo stopped > /clean; exit' USR1; serve & wait"]
  read: cat /clean

crash:
  compose: |
    services:
      web: *web
      worker: {<<: *probe, init: true, restart: always}
  write: on worker 'echo before > /note; (sleep 0.2; kill -9 $SERVER_PID) > /dev/null 2>&1 &'; sleep 1
  read: on worker 'cat /note'

override-file:
  compose: |
    name: overridden
    version: "3.8"
    services:
      web: {<<: *web, environment: {A: base, B: base}}
      debug: {<<: *probe, profiles: [debug]}
  files: {compose.override.yaml: "services: {web: {environment: {B: first}}}"}
  read: echo $A $B; grep -c debug /etc/hosts
  edit: {compose.override.yaml: "services: {web: {environment: {A: second}}}"}

extends:
  compose: |
    services:
      web: {<<: *web, extends: {file: common.yaml, service: base}, labels: {team: shop}}
  files: {common.yaml: "services: {base: {environment: {A: first}, volumes: ['./site:/site:ro']}}", site/page: page}
  read: echo $A; cat /site/page
  edit: {site/page: edited}

volumes-from:
  compose: |
    services:
      web: {<<: *web, volumes_from: [store]}
      store: {<<: *probe, volumes: ["data:/data"]}
    volumes: {data: }
  write: on store 'echo row > /data/table'
  read: cat /data/table

second-port:
  compose: |
    services:
      web:
        <<: *web
        command: [sh, -c, "httpd -p 4171 -h /probe; exec nc -ll -p 4150 -e cat"]
        ports: ["4150", "4171"]
  port: 4171
  read: echo served
