# The packaged agent may not write to /etc/nginx. README.md shows how nginx includes this file.
templates:
  conf: web.conf.hbs
commands:
  - !Copy { src: "{{ files.conf }}", dest: /var/lib/verwalter/render/web.nginx.conf }
  - !Condition
    files_changed: [/var/lib/verwalter/render/web.nginx.conf]
    commands:
      - !RootCommand [nginx, -s, reload]
