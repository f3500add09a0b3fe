# The launcher creates the folder `.stellwerk/NODE/nginx`, which nginx uses as its prefix.
templates:
  nginx: nginx.conf.hbs
commands:
  - !Cmd [nginx, -t, -q, -e, stderr, -p, "{{ config_dir }}/../{{ node }}/nginx/", -c, "{{ files.nginx }}"]
  - !Copy { src: "{{ files.nginx }}", dest: "{{ config_dir }}/../{{ node }}/nginx/nginx.conf", mode: 0644 }
  - !Condition
    files_changed: ["{{ config_dir }}/../{{ node }}/nginx/nginx.conf"]
    commands:
      - !Cmd [
          nginx,
          -q,
          -e,
          stderr,
          -p,
          "{{ config_dir }}/../{{ node }}/nginx/",
          -c,
          "{{ config_dir }}/../{{ node }}/nginx/nginx.conf",
          -s,
          reload,
        ]
