templates:
  conf: web.conf.hbs
commands:
  - !Copy { src: "{{ files.conf }}", dest: /etc/nginx/conf.d/web.conf }
  - !Condition
    files_changed: [/etc/nginx/conf.d/web.conf]
    commands:
      - !RootCommand [nginx, -s, reload]
