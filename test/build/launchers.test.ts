import { spawnSync } from 'node:child_process';
import { chmodSync, cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { packageRoot } from '../../src/native/load.ts';

let folder: string;
const at = (path: string): string => join(folder, path);

/** An installation whose program prints how it was called. */
function install(path: string): void {
  mkdirSync(at(join(path, 'bin')), { recursive: true });
  mkdirSync(at(join(path, 'dist')));
  for (const name of ['stellwerk', 'stellwerk.js', 'vagga']) {
    cpSync(join(packageRoot(), 'bin', name), at(join(path, 'bin', name)));
  }
  cpSync(join(packageRoot(), 'dist/start.cjs'), at(join(path, 'dist/start.cjs')));
  writeFileSync(at(join(path, 'package.json')), '{"type":"module"}');
  writeFileSync(
    at(join(path, 'dist/main.js')),
    `import { basename } from 'node:path';
console.log(basename(process.argv[1]), JSON.stringify(process.argv.slice(2)), Object.keys(process.env).includes('STELLWERK_CALLED_AS'));`,
  );
  writeFileSync(at(join(path, 'bin/vagga-node.cjs')), 'console.log("node");');
}

function link(path: string, target: string): void {
  mkdirSync(dirname(at(path)), { recursive: true });
  symlinkSync(target, at(path));
}

const run = (program: string, env: Readonly<Record<string, string | undefined>> = process.env) => {
  const { stdout, stderr, status } = spawnSync(program, ['a b', ''], { cwd: folder, encoding: 'utf8', env });
  return { text: stdout + stderr, status };
};

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'launchers-'));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

describe('bin/stellwerk', () => {
  it('runs the program whose name it is called by, also through links', () => {
    install('usr/lib/stellwerk');
    for (const name of ['lithos', 'cantal', 'cantal-agent', 'verwalter']) {
      link(`usr/bin/${name}`, '../lib/stellwerk/bin/stellwerk');
      link(`elsewhere/${name}`, at(`usr/bin/${name}`));
      for (const program of [`usr/bin/${name}`, `elsewhere/${name}`]) {
        expect(run(at(program)).text).toBe(`stellwerk.js ["${name}","a b",""] false\n`);
      }
    }
    link('usr/bin/stellwerk', '../lib/stellwerk/bin/stellwerk');
    expect(run('usr/bin/stellwerk').text).toBe('stellwerk.js ["a b",""] false\n');
    expect(run('usr/lib/stellwerk/bin/stellwerk').text).toBe('stellwerk.js ["a b",""] false\n');
  });

  it.each([
    ['await new Promise(() => {})', 13],
    ['throw new Error("broken")', 1],
  ])('fails if the program does this: %s', (program, status) => {
    install('own');
    writeFileSync(at('own/dist/main.js'), program);
    expect(run('own/bin/stellwerk', { ...process.env, NODE_OPTIONS: '--unhandled-rejections=none' }).status).toBe(
      status,
    );
  });

  it('passes a project’s own command name to the program', () => {
    install('own');
    link('project/.vagga/.cmd/redis-cli', at('own/bin/stellwerk'));
    expect(run('project/.vagga/.cmd/redis-cli').text).toBe('redis-cli ["a b",""] false\n');
  });
});

describe.each(['stellwerk', 'vagga'])('bin/%s', (name) => {
  it('prefers the Node.js of the package to that in PATH', () => {
    install('own');
    writeFileSync(at('own/bin/node'), '#!/bin/sh\necho bundled $(basename "$1")\n');
    chmodSync(at('own/bin/node'), 0o755);
    expect(run(`own/bin/${name}`).text).toMatch(/^bundled (stellwerk.js|vagga-node.cjs)\n$/);
  });

  it('says that Node.js is missing', () => {
    install('own');
    mkdirSync(at('path'));
    for (const tool of ['readlink', 'uname', 'sh']) link(`path/${tool}`, `/bin/${tool}`);
    const { text, status } = run(`own/bin/${name}`, { PATH: at('path') });
    expect(text).toBe(`${name}: Node.js is missing: there is no node in PATH\n`);
    expect(status).toBe(127);
  });
});
