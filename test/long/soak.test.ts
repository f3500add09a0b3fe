import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { debianPackage, repository } from '../packages/place.ts';
import { soakObstacle } from '../soak/apps/obstacle.ts';
import { follow } from '../support/running.ts';
import { skipped } from '../support/skipped.ts';

const obstacle = soakObstacle();

it.skipIf(skipped(obstacle === null, 'the soak of apps', obstacle ?? ''))(
  'no instance stops and no write is lost while an agent is down and the database moves',
  { timeout: 900_000 },
  async () => {
    const program = join(repository, 'build', 'tools', 'soak-apps.js');
    // With this patience, no delay within a step can break a rule. What counts is what has ended or is missing.
    const words = ['--seed', '152', '--steps', 'stop agent,move', '--count', '2', '--patience', '10'];
    const { code, output } = await follow(spawn(process.execPath, [program, ...words, '--package', debianPackage()]));
    process.stdout.write(output);
    expect([code, output]).toEqual([0, expect.stringContaining('every promise was kept')]);
  },
);
