templates:
  processes: processes.yaml.hbs
commands:
  - !Lithos { sandbox: batch, src: "{{ files.processes }}" }
