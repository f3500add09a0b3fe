import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../../../../src/native/load.ts';
import type { Cluster } from '../../../support/cluster/cluster.ts';

export interface Numbers {
  readonly instances: number;
  readonly afterSeconds: number;
}

const example = join(packageRoot(), 'examples', 'schedulers', 'self-healing');

/** The values of the example. Its pause outlasts a test, which can therefore look at an excluded node at leisure. */
export const numbersYaml = ({ instances, afterSeconds }: Numbers): string => `instances: ${instances}
max_per_node: 15
errors_per_second: 50
after_seconds: ${afterSeconds}
pause_seconds: 600
image: app
config: /config/django.yaml
`;

const notesRender = `templates:
  processes: processes.yaml.hbs
  texts: texts.hbs
commands:
  - !Lithos { sandbox: notes, src: "{{ files.processes }}" }
  - !SplitText
    section: '^\\[(\\w+)\\]$'
    validate: '^\\w+$'
    src: "{{ files.texts }}"
    dest: "{{ config_dir }}/../{{ node }}/notes/(*).txt"
`;

const sleeper = 'executable: /usr/bin/sleep\narguments: ["100000"]\nvolumes:\n  /usr: !Readonly /usr\n';

const django = `executable: /usr/bin/python3
arguments: [-B, -I, -S, -c, "import sys; sys.path.insert(0, '/app'); exec(open('/app/django.py').read())"]
environ: { CANTAL_PATH: /run/values }
restart-timeout: 2
kill-timeout: 2
normal-exit-codes: [0]
volumes:
  /usr: !Readonly /usr
  /node: !Readonly /node
  /run: !Tmpfs { size: 1Mi }
`;

/** The configuration of the test's nodes: the example, in a scheduler with a second role and actions for the test. */
export const writeConfig = ({ configDir, hosts }: Cluster, numbers: Numbers): void => {
  cpSync(example, configDir, { recursive: true });
  const scheduler = join(configDir, 'scheduler', 'v1');
  cpSync(join(scheduler, 'main.lua'), join(scheduler, 'healing.lua'));
  cpSync(join(import.meta.dirname, 'main.lua'), join(scheduler, 'main.lua'));
  writeFileSync(join(configDir, 'runtime', 'django', 'numbers.yaml'), numbersYaml(numbers));
  mkdirSync(join(configDir, 'runtime', 'notes'));
  const notes = join(configDir, 'templates', 'notes');
  mkdirSync(notes);
  cpSync(join(configDir, 'templates', 'django', 'processes.yaml.hbs'), join(notes, 'processes.yaml.hbs'));
  writeFileSync(join(notes, 'texts.hbs'), '{{#unless removed}}[motd]\n{{text}} {{node}}\n{{/unless}}');
  writeFileSync(join(notes, 'notes.render.yaml'), notesRender);
  for (const host of hosts) mkdirSync(host.path('notes'));
};

export const image = {
  'app/django.py': readFileSync(join(import.meta.dirname, 'django.py'), 'utf8'),
  'config/django.yaml': django,
  'config/sleeper.yaml': sleeper,
};
