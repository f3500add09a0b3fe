strict: true
templates: { processes: processes.yaml.hbs }
commands:
- !Lithos { sandbox: "app@{{ role }}", src: "{{ files.processes }}" }
