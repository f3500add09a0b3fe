import { spawnSync } from 'node:child_process';
import { accessSync, chownSync, constants, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { containerAddon } from '../../src/native/container.ts';
import { packageRoot } from '../../src/native/load.ts';
import { alone } from '../support/alone.ts';
import { skipped } from '../support/skipped.ts';
import { longOnly } from '../support/thorough.ts';

const program = join(packageRoot(), 'dist', 'quickstart.js');
const steps = [
  '10 + 5 up',
  'load flows',
  'load doubled',
  '20 + 2',
  'leader killed',
  'scheduling goes on',
  'old leader rejoins',
  'tree killed',
  'next tree adopts',
  'container killed',
  'back to 10 + 5',
  'no problems left',
  'everything gone',
];
/** Could be any ordinary user; this one exists on all systems. */
const nobody = 65_534;

function play(user?: number): { status: number | null; lines: string[] } {
  const dir = mkdtempSync(join(tmpdir(), 'stellwerk-'));
  if (user !== undefined) chownSync(dir, user, user);
  const words = [process.execPath, program, '--check', '--dir', join(dir, 'cluster')];
  const [first = '', ...rest] = user === undefined ? [...alone(), ...words] : words;
  const { status, stdout, stderr } = spawnSync(first, rest, {
    encoding: 'utf8',
    cwd: dir,
    ...(user === undefined ? {} : { uid: user, gid: user }),
  });
  process.stdout.write(stdout + stderr);
  if (status === 0) rmSync(dir, { recursive: true, force: true });
  return { status, lines: stdout.split('\n') };
}

function expectWholeStory(played: { status: number | null; lines: string[] }): void {
  const passed = played.lines.filter((line) => line.startsWith('ok ')).map((line) => line.slice(6, 30).trim());
  expect(passed).toEqual(steps);
  expect(played.status).toBe(0);
}

function reachableByOthers(): boolean {
  try {
    // root can access everything, so this checks the search permission for others on each parent folder.
    for (let folder = packageRoot(); folder !== '/'; folder = join(folder, '..')) {
      const check = spawnSync('test', ['-x', folder], { uid: nobody, gid: nobody });
      if (check.status !== 0) return false;
    }
    accessSync(program, constants.R_OK);
    return true;
  } catch {
    return false;
  }
}

const refusal = containerAddon()
  .probe()
  .find(({ feature, available }) => feature === 'userNamespaces' && !available);
const isSkipped = skipped(refusal === undefined, 'the demonstration', `no user namespaces: ${refusal?.detail}`);

describe.skipIf(isSkipped)('the quickstart cluster runs the whole demonstration', () => {
  it('as the user who runs the tests', () => {
    expectWholeStory(play());
  });

  // test/packages/quickstart.test.ts always runs it as an ordinary user.
  it.skipIf(longOnly('the quickstart as a second user'))('as an ordinary user', (context) => {
    const isRoot = process.getuid?.() === 0;
    if (skipped(isRoot, 'the quickstart as another user', 'the tests run as an ordinary user already')) context.skip();
    const reason = `an ordinary user cannot enter ${packageRoot()}`;
    if (skipped(reachableByOthers(), 'the quickstart as an ordinary user', reason)) context.skip();
    expectWholeStory(play(nobody));
  });
});
