import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { copyLibraries } from '../support/libraries.ts';
import { skipped } from '../support/skipped.ts';
import { cannotBoot } from './booted.ts';
import { bootInstalled } from './installed.ts';

const reason = cannotBoot();

/**
 * Sends requests as fast as possible over persistent and new connections, and sometimes over one that is mostly idle.
 * Creates /tmp/busy after each 100 answers, and ends when /tmp/enough exists.
 */
const clients = `
const { existsSync, writeFileSync } = require('node:fs');
const { Agent, get } = require('node:http');
const count = { answers: 0, closing: 0 };
const problems = {};
const ask = (agent) => new Promise((resolve) => {
  const failed = (what) => { problems[what] = (problems[what] ?? 0) + 1; resolve(); };
  get({ host: '127.0.0.1', port: 22682, path: '/health', agent }, (reply) => {
    reply.resume().on('end', () => {
      if (++count.answers % 100 === 0) writeFileSync('/tmp/busy', '');
      if (reply.headers.connection === 'close' && agent !== false) count.closing++;
      if (reply.statusCode !== 200) failed(reply.statusCode);
      resolve();
    });
  }).on('error', (error) => failed(error.code ?? error.message));
});
const client = async (agent, pauseMs) => {
  while (!existsSync('/tmp/enough')) {
    await ask(agent);
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
};
const kept = () => new Agent({ keepAlive: true, maxSockets: 1 });
Promise.all([
  ...Array.from({ length: 10 }, () => client(kept(), 1)),
  ...Array.from({ length: 5 }, () => client(false, 5)),
  client(kept(), 200),
]).then(() => { console.log(JSON.stringify({ ...count, problems })); process.exit(); });
`;

describe.skipIf(skipped(reason === null, 'restart of the agent', reason ?? ''))('a restart under systemd', () => {
  test.each(['uWebSockets.js', 'node:http'])(
    'refuses and cuts no request to %s',
    { timeout: 180_000 },
    async (backend) => {
      const machine = await bootInstalled();
      try {
        writeFileSync(join(machine.root, 'clients.cjs'), clients);
        if (backend === 'node:http') {
          // As with the npm package, on a Node.js for which there is no binary of uWebSockets.js.
          machine.copyIn(process.execPath, '/usr/lib/stellwerk/bin/node');
          copyLibraries([process.execPath], machine.root);
          await machine.must('rm /usr/lib/stellwerk/prebuilds/*/uws_*');
        }
        await machine.must('systemctl start cantal-agent');
        expect(await machine.must('curl -sS http://127.0.0.1:22682/status')).toContain(`"${backend}`);
        const asked = machine.must('/usr/lib/stellwerk/bin/node /clients.cjs', { timeoutMs: 180_000 });
        const isBusy = 'rm -f /tmp/busy; until [ -e /tmp/busy ]; do sleep 0.1; done';
        for (let restarts = 0; restarts < 2; restarts++)
          await machine.must(`${isBusy}; systemctl restart cantal-agent`);
        await machine.must(`${isBusy}; touch /tmp/enough`);
        const { answers, closing, problems } = JSON.parse(await asked);
        expect(problems).toEqual({});
        expect(answers).toBeGreaterThan(100);
        expect(closing).toBeGreaterThan(0);
        // A crash closes existing connections, but new ones wait for the next process.
        await machine.must('systemctl kill --signal=KILL cantal-agent');
        expect(await machine.must('curl -sS http://127.0.0.1:22682/health')).toContain('"ok":true');
        await machine.must('systemctl stop cantal-agent');
        expect((await machine.run('curl -s http://127.0.0.1:22682/health')).code).toBe(7);
      } finally {
        await machine.stop();
      }
    },
  );
});
