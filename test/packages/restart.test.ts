import { copyFileSync, existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { skipped } from '../support/skipped.ts';
import { boot, cannotBoot, repository } from './booted.ts';
import { installedCheckout } from './installed.ts';

const reason = cannotBoot();

/**
 * Sends requests as fast as possible over persistent and new connections, and sometimes over one that is mostly idle.
 */
const clients = `
const { Agent, get } = require('node:http');
const endMs = Date.now() + Number(process.argv[2]);
const count = { answers: 0, closing: 0 };
const problems = {};
const ask = (agent) => new Promise((resolve) => {
  const failed = (what) => { problems[what] = (problems[what] ?? 0) + 1; resolve(); };
  get({ host: '127.0.0.1', port: 22682, path: '/health', agent }, (reply) => {
    reply.resume().on('end', () => {
      count.answers++;
      if (reply.headers.connection === 'close' && agent !== false) count.closing++;
      if (reply.statusCode !== 200) failed(reply.statusCode);
      resolve();
    });
  }).on('error', (error) => failed(error.code ?? error.message));
});
const client = async (agent, pauseMs) => {
  while (Date.now() < endMs) {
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

/**
 * Node.js 24 uses the other HTTP backend, and is part of the Debian package. test/http/node-versions.test.ts installs
 * it.
 */
const node24 = join(repository, 'tools', 'node-versions', 'node_modules', `node24-${process.arch}`, 'bin', 'node');
const programs = [process.execPath, node24].filter((program) => existsSync(program));

describe.skipIf(skipped(reason === null, 'restart of the agent', reason ?? ''))('a restart under systemd', () => {
  test.each(programs)('refuses and cuts no request, run by %s', { timeout: 180_000 }, async (program) => {
    const { folder, remove } = installedCheckout();
    copyFileSync(program, join(folder, 'usr', 'lib', 'stellwerk', 'bin', 'node'));
    writeFileSync(join(folder, 'clients.cjs'), clients);
    const machine = await boot({ layers: [folder] });
    try {
      await machine.must('systemctl start cantal-agent');
      const asked = machine.must('/usr/lib/stellwerk/bin/node /clients.cjs 12000');
      for (let restarts = 0; restarts < 2; restarts++) {
        await machine.must('sleep 1.5; systemctl restart cantal-agent');
      }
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
      remove();
    }
  });
});
