import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { packageRoot } from '../../../src/native/load.ts';
import { postgresVersion } from '../../soak/apps/project.ts';
import { clusterObstacle } from '../../support/cluster/deploy-cluster.ts';
import { follow } from '../../support/running.ts';
import { skipped } from '../../support/skipped.ts';

const obstacle =
  clusterObstacle() ?? (postgresVersion() === null ? 'needs PostgreSQL (apt-get install postgresql)' : null);

it.skipIf(skipped(obstacle === null, 'the soak of apps', obstacle ?? ''))(
  'PostgreSQL keeps every acknowledged write while it is renamed and moved',
  { timeout: 600_000 },
  async () => {
    const program = join(packageRoot(), 'build', 'tools', 'soak-apps.js');
    const words = ['--seconds', '20', '--seed', '1', '--steps', 'rename process,move back'];
    const { code, output } = await follow(spawn(process.execPath, [program, ...words]));
    process.stdout.write(output);
    expect([code, output]).toEqual([0, expect.stringContaining('every promise was kept')]);
  },
);
