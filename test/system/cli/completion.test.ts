import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { packageRoot } from '../../../src/native/load.ts';
import { skipped } from '../../support/skipped.ts';

const programs = ['stellwerk', 'lithos', 'cantal', 'cantal-agent', 'verwalter', 'vagga'];
const isThere = (shell: string): boolean => spawnSync('sh', ['-c', `command -v ${shell}`]).status === 0;
const without = (shell: string): boolean =>
  skipped(isThere(shell), `completion of ${shell}`, `${shell} is missing (apt-get install ${shell})`);

let folder: string;
let env: Readonly<Record<string, string>>;
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'stellwerk-completion-'));
  mkdirSync(join(folder, 'bin'));
  for (const name of programs) symlinkSync(join(packageRoot(), 'bin/stellwerk.js'), join(folder, 'bin', name));
  for (const dir of ['work', 'work/sandboxes', 'work/processes']) mkdirSync(join(folder, dir));
  const files = {
    'master.yaml': '',
    'sandboxes/shop.yaml': 'image-dir: /nowhere\n',
    'sandboxes/blog.yaml': 'image-dir: /nowhere\n',
    'processes/shop.yaml':
      'migrate: { kind: Command, image: a, config: /c.yaml }\nweb: { image: a, config: /c.yaml, instances: 1 }\n',
    'vagga.yaml': 'containers: { c: {} }\ncommands:\n  hello: !Command { container: c, run: [echo] }\n',
    'new-processes.yaml': '',
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, 'work', name), text);
  env = {
    PATH: `${join(folder, 'bin')}:${process.env.PATH}`,
    HOME: folder,
    ZDOTDIR: folder,
    TERM: 'vt100',
    LANG: 'C.UTF-8',
  };
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const run = (program: string, ...args: readonly string[]) =>
  spawnSync(program, args, { cwd: join(folder, 'work'), env, encoding: 'utf8', timeout: 120_000 });

const cases: readonly (readonly [typed: string, becomes: string])[] = [
  ['stellwerk quick', 'stellwerk quickstart'],
  ['stellwerk lithos sw', 'stellwerk lithos switch'],
  ['stellwerk vagga hel', 'stellwerk vagga hello'],
  ['lithos ps --mon', 'lithos ps --monitor'],
  ['lithos tree --log-level=de', 'lithos tree --log-level=debug'],
  ['lithos tree --log-level de', 'lithos tree --log-level debug'],
  ['lithos switch --master master.yaml sh', 'lithos switch --master master.yaml shop'],
  ['lithos switch --master master.yaml shop new', 'lithos switch --master master.yaml shop new-processes.yaml'],
  ['lithos cmd --master=master.yaml shop m', 'lithos cmd --master=master.yaml shop migrate'],
  ['lithos check --config=mas', 'lithos check --config=master.yaml'],
  ['lithos mkdev --', 'lithos mkdev --help'],
  ['cantal gra', 'cantal graphite-bridge'],
  ['cantal-agent --check', 'cantal-agent --check-config'],
  ['verwalter simu', 'verwalter simulate'],
];

/** Types each text and a Tab. Fails with the terminal's content if the line is not completed as expected. */
function typeAndTab(words: readonly string[]): void {
  const kill = '\u0015'; // Ctrl-U
  const script = [
    ['expect', 'READY'],
    ...cases.flatMap(([typed, becomes]) => [
      ['type', `${typed}\t`],
      ['expect', becomes],
      ['type', kill],
    ]),
  ];
  const end = spawnSync('python3', [join(import.meta.dirname, '../vagga/terminal.py'), ...words], {
    cwd: join(folder, 'work'),
    env,
    encoding: 'utf8',
    input: JSON.stringify(script),
  });
  expect([end.status, end.stdout + end.stderr]).toEqual([0, expect.anything()]);
}

describe('completion of all programs', () => {
  it.skipIf(without('bash') || without('python3'))('works in bash', () => {
    writeFileSync(
      join(folder, 'bashrc'),
      "source <(stellwerk completion bash)\nPS1='READY '\nbind 'set enable-bracketed-paste off'\n",
    );
    typeAndTab(['bash', '--noprofile', '--rcfile', join(folder, 'bashrc'), '-i']);
  });

  it.skipIf(without('zsh') || without('python3'))('works in zsh', () => {
    writeFileSync(
      join(folder, '.zshrc'),
      "autoload -U compinit\ncompinit -u -D\nsource <(stellwerk completion zsh)\nPS1='READY '\nzle_highlight=(none)\n",
    );
    typeAndTab(['zsh', '-i']);
  });

  it.skipIf(without('fish'))('works in fish', () => {
    for (const [typed, becomes] of cases) {
      const script = `stellwerk completion fish | source; complete -C ${JSON.stringify(typed)}`;
      const { stdout, stderr } = run('fish', '--no-config', '-c', script);
      const offered = stdout.split('\n').map((line) => line.split('\t', 1)[0]);
      expect([typed, offered, stderr]).toEqual([typed, [becomes.split(' ').at(-1), ''], '']);
    }
  });
});

describe('the completion files of a package', () => {
  let share: string;
  beforeAll(() => {
    share = join(folder, 'share');
    const { status, stderr } = run(process.execPath, join(packageRoot(), 'scripts/manual.mjs'), share);
    expect([status, stderr]).toEqual([0, '']);
  });

  it.skipIf(without('bash'))('are found by the name of the program in bash', () => {
    const script = `source ${share}/bash-completion/completions/cantal-agent; complete -p cantal-agent`;
    expect(run('bash', '--norc', '-c', script).stdout).toBe('complete -o default -F _cantal_agent cantal-agent\n');
  });

  it.skipIf(without('zsh') || without('python3'))('are loaded by compinit in zsh', () => {
    writeFileSync(
      join(folder, '.zshrc'),
      `fpath=(${share}/zsh/vendor-completions $fpath)\nautoload -U compinit\ncompinit -u -D\nPS1='READY '\nzle_highlight=(none)\n`,
    );
    typeAndTab(['zsh', '-i']);
  });

  it.skipIf(without('fish'))('are loaded by fish from the data folders of the system', () => {
    const { stdout } = spawnSync('fish', ['-c', 'complete -C "verwalter simu"'], {
      env: { ...env, XDG_DATA_DIRS: share },
      encoding: 'utf8',
    });
    expect(stdout).toMatch(/^simulate\t/);
  });
});
