templates: { processes: processes.yaml.hbs }
commands:
- !Lithos { sandbox: app, src: "{{ files.processes }}" }
- !Copy { src: "{{ files.processes }}", dest: /tmp/copied, mode: 0640 }
- !Sh "mktemp"
- !RootCommand [id, -u]
- !RootCommand [touch, /srv/made-by-root]
