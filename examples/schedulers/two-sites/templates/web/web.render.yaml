templates:
  processes: processes.yaml.hbs
commands:
  - !Lithos { sandbox: web, src: "{{ files.processes }}" }
