import { execFileSync, spawnSync } from 'node:child_process';
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { directSwitch } from '../../../src/agent/tree.ts';
import { hashJson } from '../../../src/base/canonical-json.ts';
import type { JsonObject } from '../../../src/base/json.ts';
import { compileTemplates } from '../../../src/verwalter/render/handlebars.ts';
import { retryDelayMs, retryInMs } from '../../../src/verwalter/render/plan.ts';
import { runCommand } from '../../../src/verwalter/render/process.ts';
import { type Renderer, startRenderer } from '../../../src/verwalter/render/renderer.ts';
import type { DirectSwitch } from '../../../src/verwalter/render/role-job.ts';
import type { Schedule } from '../../../src/verwalter/schedule/schedule.ts';
import { freePort } from '../../support/free-port.ts';
import { skipped } from '../../support/skipped.ts';
import { until, untilPasses } from '../../support/until.ts';

const hasNginx = spawnSync('nginx', ['-v'], { env: { PATH: '/usr/sbin:/usr/bin:/bin' } }).status === 0;

let root: string;
let renderer: Renderer | undefined;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'verwalter-render-'));
});
afterEach(async () => {
  await renderer?.stop();
  renderer = undefined;
  rmSync(root, { recursive: true, force: true });
});

const put = (path: string, text: string, mode = 0o644): void => {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text);
  chmodSync(join(root, path), mode);
};
const get = (path: string): string => readFileSync(join(root, path), 'utf8');

const start = (directSwitch?: DirectSwitch): Renderer => {
  // Replaces `lithos switch`: refuses a file that contains "bad", stores others and counts the calls.
  put(
    'switch',
    `#!/bin/sh\ngrep -q bad "$2" && { echo "image: no such" >&2; exit 1; }\ncat "$2" > ${root}/live-$1\necho x >> ${root}/switched\n`,
    0o755,
  );
  renderer = startRenderer({
    hostname: 'h',
    version: '1.2.3',
    configDir: join(root, 'config'),
    storageDir: join(root, 'storage'),
    logDir: join(root, 'log'),
    lithosSwitch: [join(root, 'switch')],
    directSwitch,
    machine: () => ({}),
    logKeep: { ms: 1e9, bytes: 1e9 },
    onChange: () => {},
  });
  return renderer;
};

const scheduleOf = (data: JsonObject): Schedule => ({
  timestamp: 1_800_000_000_000,
  hash: hashJson(data),
  origin: 'a'.repeat(32),
  data,
});
const oneRole = (variables: JsonObject, role = 'r'): Schedule =>
  scheduleOf({ nodes: { h: { roles: { [role]: { template: 't', ...variables } } } } });

const settled = async (schedule: Schedule): Promise<ReturnType<Renderer['status']>> => {
  const active = renderer ?? start();
  active.render(schedule);
  return until(() => {
    const status = active.status();
    return !status.running && status.renderedHash === schedule.hash && status;
  }, active.status);
};

const renderYaml = (commands: string, templates = 'conf: conf.hbs'): void =>
  put('config/templates/t/x.render.yaml', `templates: {${templates}}\ncommands:\n${commands}`);

describe('templates', () => {
  const render = (source: string, variables: unknown = {}): string =>
    compileTemplates({ 't.hbs': source }).render('t.hbs', variables, { strict: true });

  it('are unescaped, strict on request, and have all helpers', () => {
    const variables = { list: [3, 1, 2], map: { b: 1, a: '<&>' }, n: 4, s: "it's" };
    expect(render('{{map.a}} {{json map}} {{quote s}} {{shell_quote s}}', variables)).toBe(
      `<&> {"a":"<&>","b":1} "it's" 'it'\\''s'`,
    );
    expect(render('{{join (sort list) "-"}} {{#each map}}{{@key}}{{/each}} {{join (keys map)}}', variables)).toBe(
      '1-2-3 ab a,b',
    );
    expect(
      render('{{#each (range 2)}}{{add this 10}},{{/each}}{{#if (and (gt n 3) (not (lt n 3)))}}yes{{/if}}', variables),
    ).toBe('10,11,yes');
    expect(render('{{default missing "d"}}{{#if (or (eq n 5) (ne n 5))}}x{{/if}}{{yaml list}}', variables)).toBe(
      'dx- 3\n- 1\n- 2',
    );
    expect(() => render('a\n{{missing}}')).toThrow('missing');
    expect(() => render('{{map.missing}}', variables)).toThrow('missing');
    expect(() => render('{{#if}}')).toThrow();
    expect(render('{{constructor}}', { constructor: 'own' })).toBe('own');
    expect(() => render('{{map.constructor.name}}', variables)).toThrow();
  });

  it('include each other by path', () => {
    const set = compileTemplates({ 'a/part.hbs': 'part of {{role}}', 'main.hbs': '{{> a/part.hbs}}' });
    expect(set.render('main.hbs', { role: 'r' })).toBe('part of r');
  });
});

describe('a command', () => {
  const options = { timeoutMs: 5000, cwd: '/' };
  it('runs without our environment, with nothing on stdin', async () => {
    const result = await runCommand(['/bin/sh', '-c', 'env; cat; echo err >&2; exit 3'], options);
    expect(result).toMatchObject({ ok: false, problem: 'exit code 3', output: expect.stringContaining('err') });
    expect(result.output).not.toMatch(/HOME=|VITEST/);
  });

  it('is killed with its whole group at its time-out', async () => {
    const result = await runCommand(['/bin/sh', '-c', 'sleep 98765 & sleep 98765'], { ...options, timeoutMs: 200 });
    expect(result).toMatchObject({ ok: false, problem: 'killed after 200 ms' });
    await untilPasses(() => expect(processesRunning(['sleep', '98765'])).toEqual([]));
  });

  it('that does not exist is reported as missing', async () => {
    expect(await runCommand(['/no/such'], options)).toMatchObject({
      ok: false,
      problem: expect.stringContaining('cannot start'),
    });
  });
});

describe('rendering a role', () => {
  it('writes its file, keeps one with the same bytes, and renders an unchanged role once', async () => {
    put('config/templates/t/conf.hbs', 'value {{value}} of {{role}} on {{node}}\n');
    renderYaml(`- !Copy { dest: ${root}/out, mode: 0640 }\n- !Cmd [/bin/sh, -c, "echo ran >> ${root}/ran"]\n`);
    expect(await settled(oneRole({ value: 1 }))).toMatchObject({ failedRoles: [] });
    expect(get('out')).toBe('value 1 of r on h\n');
    expect(statSync(join(root, 'out')).mode & 0o777).toBe(0o640);
    const { mtimeMs } = statSync(join(root, 'out'));
    await settled(scheduleOf({ ...oneRole({ value: 1 }).data, state: { more: 1 } }));
    expect(get('ran')).toBe('ran\n');
    renderer?.force();
    await expect.poll(() => get('ran')).toBe('ran\nran\n');
    expect(statSync(join(root, 'out')).mtimeMs).toBe(mtimeMs);
    await expect.poll(() => readdirSync(join(root, 'storage/render/work'))).toEqual([]);
    expect(renderer?.log('r').join('\n')).toContain('has these bytes already');
    expect(get('log/r/latest')).toContain('rendering schedule');
  });

  it('runs nothing when a later template fails', async () => {
    put('config/templates/t/conf.hbs', 'fine');
    put('config/templates/t/bad.hbs', '\n{{range role}}');
    renderYaml(`- !Cmd [/bin/sh, -c, "echo ran > ${root}/ran"]\n`, 'conf: conf.hbs, bad: bad.hbs');
    const status = await settled(oneRole({}));
    expect(status.failedRoles).toEqual(['r']);
    expect(status.roles[0]?.error).toContain('bad.hbs');
    expect(existsSync(join(root, 'ran'))).toBe(false);
  });

  it('restores a file when a check fails, and renders the other roles', async () => {
    put('config/templates/t/conf.hbs', '{{value}}');
    renderYaml(
      `- !Copy { dest: "${root}/out-{{ role }}" }\n- !Check [grep, -q, good, "${root}/out-{{ role }}"]\n- !Cmd [/bin/sh, -c, "echo reload >> ${root}/reloads"]\n`,
    );
    const both = (value: string): Schedule =>
      scheduleOf({
        nodes: { h: { roles: { a: { template: 't', value }, b: { template: 't', value: 'good b' }, c: {} } } },
      });
    await settled(both('good a'));
    const status = await settled(both('evil'));
    expect(status.failedRoles).toEqual(['a', 'c']);
    expect([get('out-a'), get('out-b')]).toEqual(['good a', 'good b']);
    expect(get('reloads')).toBe('reload\nreload\n');
    expect(status.roles.map((role) => role.error)).toEqual([
      expect.stringContaining('x.render.yaml:4: !Check grep'),
      null,
      'no template',
    ]);
    expect(status.roles[0]?.retryAtMs).toBeGreaterThan(Date.now() + 5000);
  });

  it('restores the files when the reload fails, and reloads with the old ones', async () => {
    put('config/templates/t/conf.hbs', '{{value}}');
    put('reload', `#!/bin/sh\ncat ${root}/out >> ${root}/seen\n! grep -q evil ${root}/out\n`, 0o755);
    renderYaml(`- !Copy { dest: ${root}/out }\n- !Cmd [${root}/reload]\n`);
    await settled(oneRole({ value: 'good;' }));
    expect((await settled(oneRole({ value: 'evil;' }))).failedRoles).toEqual(['r']);
    expect([get('out'), get('seen')]).toEqual(['good;', 'good;evil;good;']);
  });

  it('removes a newly created file on failure', async () => {
    put('config/templates/t/conf.hbs', 'x');
    renderYaml(`- !Copy { dest: ${root}/new }\n- !Cmd [false]\n`);
    await settled(oneRole({}));
    expect(existsSync(join(root, 'new'))).toBe(false);
  });

  it('runs the commands of a !Condition only if its files changed', async () => {
    put('config/templates/t/conf.hbs', '{{value}}');
    renderYaml(
      `- !Copy { dest: ${root}/dir/out }\n- !Condition\n  dirs_changed: [${root}/dir]\n  commands:\n  - !Cmd [/bin/sh, -c, "echo reload >> ${root}/reloads"]\n`,
    );
    mkdirSync(join(root, 'dir'));
    await settled(oneRole({ value: 1 }));
    await settled(oneRole({ value: 1, other: 2 }));
    expect(get('reloads')).toBe('reload\n');
  });

  it('passes a file to lithos, and restores the last good one if a later command fails', async () => {
    put('config/templates/t/conf.hbs', '{{value}}');
    renderYaml(
      `- !Lithos { sandbox: box, src: "{{ files.conf }}" }\n- !Check [/bin/sh, -c, "! grep -q worse ${root}/live-box"]\n`,
    );
    await settled(oneRole({ value: 'one' }));
    expect(get('live-box')).toBe('one');
    const refused = await settled(oneRole({ value: 'bad' }));
    expect(refused.roles[0]?.error).toContain('image: no such');
    expect(get('live-box')).toBe('one');
    await settled(oneRole({ value: 'worse' }));
    expect(get('live-box')).toBe('one');
  });

  it('renders a role that left the node once more, as removed, also after a restart', async () => {
    put('config/templates/t/conf.hbs', '{{#if removed}}removed {{/if}}{{daemons.web.instances}}');
    renderYaml('- !Lithos { sandbox: "{{ role }}", src: "{{ files.conf }}" }\n');
    await settled(oneRole({ daemons: { web: { instances: 4 } } }));
    expect(get('live-r')).toBe('4');
    await renderer?.stop();
    start();
    expect((await settled(scheduleOf({}))).roles).toEqual([]);
    expect(get('live-r')).toBe('removed 0');
    await settled(scheduleOf({ x: 1 }));
    expect(get('switched')).toBe('x\nx\n');
  });

  it('repeats no switch of a pattern after a restart, unless its file has changed or is not installed', async () => {
    put(
      'master.yaml',
      ['runtime-dir', 'sandboxes-dir', 'processes-dir'].map((key) => `${key}: ${root}/${key}\n`).join(''),
    );
    put('sandboxes-dir/app@.yaml', `image-dir: ${root}/images/@{name}\nallow-users: [1]\nallow-groups: [1]\n`);
    put('processes-dir/.keep', '');
    put('config/templates/t/conf.hbs', '{} # {{n}}');
    renderYaml('- !Lithos { sandbox: "app@{{ role }}", src: "{{ files.conf }}" }\n');
    const installed = join(root, 'processes-dir/app@r.yaml');
    const afterRestart = async (n: number) => {
      await renderer?.stop();
      start(directSwitch(join(root, 'master.yaml')));
      expect((await settled(oneRole({ n }))).failedRoles).toEqual([]);
      expect(readFileSync(installed, 'utf8')).toBe(`{} # ${n}`);
      return statSync(installed).ino;
    };
    const first = await afterRestart(1);
    expect(await afterRestart(1)).toBe(first);
    await afterRestart(2);
    rmSync(installed);
    await afterRestart(2);
  });

  it('switches the only sandbox with its own file in the agent, and leaves several to the command', async () => {
    put(
      'master.yaml',
      ['runtime-dir', 'sandboxes-dir', 'processes-dir'].map((key) => `${key}: ${root}/${key}\n`).join(''),
    );
    const sandbox = `image-dir: ${root}/images\nallow-users: [1]\nallow-groups: [1]\n`;
    put('sandboxes-dir/app@.yaml', sandbox.replace('images', 'images/@{name}'));
    put('sandboxes-dir/router.yaml', sandbox);
    for (const folder of ['processes-dir', 'images']) put(`${folder}/.keep`, '');
    put('valid.yaml', '{}');
    put('invalid.yaml', '[');
    const switchTo = (file: string) => directSwitch(join(root, 'master.yaml'))('router', join(root, file), false);
    expect(await switchTo('valid.yaml')).toMatchObject({ ok: true });
    expect(await switchTo('invalid.yaml')).toMatchObject({
      ok: false,
      output: expect.stringContaining('invalid.yaml'),
    });
    expect(get('processes-dir/router.yaml')).toBe('{}');
    put('runtime-dir/.keep', '');
    const tree = createServer(({ url }, reply) =>
      reply.end(JSON.stringify({ changed: url === '/v1/reload/router' ? [url] : [] })),
    );
    await new Promise<void>((resolve) => tree.listen(join(root, 'runtime-dir/tree.sock'), resolve));
    expect(await switchTo('valid.yaml').finally(() => tree.close())).toMatchObject({ output: '1 instance changed\n' });
    put('sandboxes-dir/other.yaml', sandbox);
    expect(await switchTo('valid.yaml')).toBeNull();
  });

  it('reports an unremovable role as orphaned or failed, unless it never ran a command', async () => {
    put('config/templates/t/conf.hbs', '{{#if removed}}{{range role}}{{/if}}x');
    renderYaml('- !Lithos { sandbox: "{{ role }}", src: "{{ files.conf }}" }\n');
    await settled(oneRole({}));
    expect((await settled(scheduleOf({}))).failedRoles).toEqual(['r']);
    put('config/templates/t/conf.hbs', '{{range role}}');
    await settled(oneRole({}, 'never'));
    expect((await settled(scheduleOf({}))).failedRoles).toEqual(['r']);
  });

  it('is not blocked by a hung command', async () => {
    put('config/templates/t/conf.hbs', 'x');
    renderYaml('- !Cmd [sleep, 60]\n');
    put('config/sandbox/limits.yaml', 'command-timeout: 0.15\n');
    start();
    const status = await settled(oneRole({}));
    expect(status.roles[0]?.error).toContain('killed after 150 ms');
  });

  it('renders again when a template was repaired, without waiting', async () => {
    put('config/templates/t/conf.hbs', '{{range role}}');
    renderYaml(`- !Copy { dest: ${root}/out }\n`);
    await settled(oneRole({}));
    put('config/templates/t/conf.hbs', 'repaired');
    renderer?.recheck();
    await expect.poll(() => existsSync(join(root, 'out'))).toBe(true);
    expect(renderer?.status().failedRoles).toEqual([]);
  });
});

const noNginx = skipped(hasNginx, 'the router of the quickstart', 'nginx is missing (apt-get install nginx-light)');
describe.skipIf(noNginx)('the router of the quickstart', () => {
  const upstream = [{ host: '127.0.0.1', port: 18_100 }];
  it('is checked by nginx before it replaces the old one', async () => {
    cpSync(
      join(import.meta.dirname, '../../../examples/quickstart/templates/router'),
      join(root, 'config/templates/t'),
      {
        recursive: true,
      },
    );
    const prefix = join(root, 'h/nginx');
    for (const kind of ['client', 'proxy', 'fastcgi', 'uwsgi', 'scgi'])
      mkdirSync(join(prefix, 'temp', kind), { recursive: true });
    const port = await freePort();
    put(
      'h/nginx/nginx.conf',
      `daemon on; pid nginx.pid; error_log error.log; events {} http { access_log off; server { listen 127.0.0.9:${port}; return 404; } }`,
    );
    const nginx = (...args: string[]): Buffer =>
      execFileSync('nginx', ['-q', '-p', `${prefix}/`, '-e', 'stderr', '-c', join(prefix, 'nginx.conf'), ...args], {
        env: { PATH: '/usr/sbin:/usr/bin:/bin' },
        stdio: ['ignore', 'ignore', 'pipe'],
      });
    nginx();
    try {
      const role = { listen: `127.0.0.9:${port}`, as_root: process.getuid?.() === 0, upstream };
      const status = await settled(oneRole(role));
      expect(status.roles[0]?.error ?? null).toBeNull();
      expect(get('h/nginx/nginx.conf')).toContain('server 127.0.0.1:18100');
      // nginx was reloaded: no web instance listens, so the answer changes from 404 to 502.
      await expect.poll(async () => (await fetch(`http://127.0.0.9:${port}/`)).status).toBe(502);
      const before = get('h/nginx/nginx.conf');
      const refused = await settled(oneRole({ ...role, listen: 'not an address' }));
      expect(refused.roles[0]?.error).toContain('!Cmd nginx: exit code 1');
      expect(get('h/nginx/nginx.conf')).toBe(before);
    } finally {
      nginx('-s', 'stop');
    }
  });
});

/** Pids of processes with this command line (proc_pid_cmdline(5)). */
function processesRunning(words: readonly string[]): string[] {
  const wanted = words.map((word) => `${word}\0`).join('');
  return readdirSync('/proc').filter((pid) => {
    try {
      return /^\d+$/.test(pid) && readFileSync(`/proc/${pid}/cmdline`, 'utf8') === wanted;
    } catch {
      return false;
    }
  });
}

it('a retry backoff ends if the clock is set back', () => {
  const failure = { count: 1, retryAtMs: 1_000_000 + retryDelayMs(1) };
  expect(retryInMs(failure, 1_000_000)).toBe(retryDelayMs(1));
  expect(retryInMs(failure, 2_000_000)).toBe(0);
  expect(retryInMs(failure, 1_000_000 - 3_600_000)).toBe(0);
});
