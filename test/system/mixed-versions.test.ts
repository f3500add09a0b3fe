import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Overview } from '../../src/agent/overview/api.ts';
import { packageRoot } from '../../src/native/load.ts';
import { skipped } from '../support/skipped.ts';
import { type WholeNodes, wholeNodes } from './whole-nodes.ts';

/**
 * A built checkout of the previous version: STELLWERK_OTHER_BUILD=/path npx vitest run --project system mixed-versions
 */
const other = process.env.STELLWERK_OTHER_BUILD ?? '';
const otherProgram = join(other, 'bin', 'stellwerk.js');
const isPossible = process.getuid?.() === 0 && other !== '' && existsSync(otherProgram);
const patience = 90_000;

const sleeper = 'executable: /usr/bin/sleep\narguments: ["100000"]\nvolumes:\n  /usr: !Readonly /usr\n';
const processes = `sleep: { image: app, config: /config/sleep.yaml, instances: {{#if removed}}0{{else}}{{instances}}{{/if}} }\n`;
const render =
  'templates: { processes: processes.yaml.hbs }\ncommands:\n- !Lithos { sandbox: app, src: "{{ files.processes }}" }\n';
const scheduler = (instances: number): string => `local nodes = require 'stellwerk/nodes'
return { strict = true, scheduler = function(input)
  local schedule = { roles = { app = { template = 'app' } }, nodes = {} }
  for _, host in ipairs(nodes.hosts(nodes.alive(input))) do
    schedule.nodes[host] = { roles = { app = { instances = ${instances} } } }
  end
  return { schedule = schedule }
end }
`;

describe.skipIf(skipped(isPossible, 'mixed versions', 'needs root, and another build in STELLWERK_OTHER_BUILD')).each([
  ['one node of the other version', [3]],
  ['two nodes of the other version', [2, 3]],
] as const)('three nodes, %s', (_, old) => {
  let nodes: WholeNodes;
  const numbers = [1, 2, 3];

  beforeAll(async () => {
    nodes = wholeNodes({
      count: 3,
      prefix: `mix${old.length}`,
      sandboxes: ['app'],
      agentOptions: ['--interval', '1000', '--round-interval', '1 s'],
      image: (root) => writeFileSync(join(root, 'config', 'sleep.yaml'), sleeper),
      programOf: (number) =>
        join((old as readonly number[]).includes(number) ? other : packageRoot(), 'bin', 'stellwerk.js'),
    });
    const { configDir } = nodes;
    for (const folder of ['scheduler/v1', 'templates/app']) mkdirSync(join(configDir, folder), { recursive: true });
    writeFileSync(join(configDir, 'scheduler/v1/main.lua'), scheduler(1));
    writeFileSync(join(configDir, 'templates/app/processes.yaml.hbs'), processes);
    writeFileSync(join(configDir, 'templates/app/app.render.yaml'), render);
    await Promise.all(numbers.map((number) => nodes.boot(number)));
  }, patience);
  afterAll(async () => {
    await nodes?.stop();
  }, patience);

  const until = async <T>(what: string, probe: () => Promise<T>): Promise<T> => {
    for (const end = Date.now() + patience; ; await sleep(250)) {
      try {
        return await probe();
      } catch (error) {
        if (Date.now() > end) {
          const logs = numbers.map((number) => nodes.agentLog(number).split('\n').slice(-8).join('\n'));
          throw new Error(`${what}: ${(error as Error).message}\n${logs.join('\n--\n')}`);
        }
      }
    }
  };
  /** Waits until every node sees all others, one leader, and `instances` running on each node. */
  const agreed = (instances: number, among: readonly number[] = numbers): Promise<number> =>
    until(`${instances} on each`, async () => {
      const views: Overview[] = [];
      for (const number of among) views.push(await nodes.overview(number));
      const leaders = new Set(views.map(({ leaderId }) => leaderId));
      if (leaders.size !== 1 || leaders.has(null)) throw new Error(`leaders: ${[...leaders]}`);
      for (const { nodes: seen } of views) {
        const running = seen
          .filter(({ hostname }) => among.includes(Number(hostname.slice(1))))
          .map(({ hostname, reachable, containers }) => [
            hostname,
            reachable,
            containers.filter(({ phase }) => phase === 'running').length,
          ]);
        expect(running.sort()).toEqual(among.map((number) => [nodes.name(number), true, instances]));
      }
      return Number(BigInt(`0x${[...leaders][0]}`));
    });

  it(
    'elect a leader, run one schedule, answer for each other, and go on under a leader of the other version',
    async () => {
      const first = await agreed(1);
      // Each node answers a query for all nodes.
      for (const number of numbers) {
        await until(`query of n${number}`, async () => {
          const { status, body } = await nodes.get(number, '/all_peers');
          expect(status).toBe(200);
          expect(JSON.stringify(body)).toContain(nodes.name((number % 3) + 1));
        });
      }
      writeFileSync(join(nodes.configDir, 'scheduler/v1/main.lua'), scheduler(2));
      await agreed(2);
      const isOld = (number: number): boolean => (old as readonly number[]).includes(number);
      process.stdout.write(`n${first} leads, of the ${isOld(first) ? 'other' : 'new'} version\n`);
      // Replaces the leader until both versions have led.
      const led = new Set([isOld(first)]);
      for (let leader = first, tries = 0; led.size < 2 && tries < 8; tries++) {
        await nodes.killAgent(leader);
        const rest = numbers.filter((number) => number !== leader);
        const next = await agreed(2, rest);
        nodes.startAgent(leader);
        await agreed(2);
        led.add(isOld(next));
        leader = next;
      }
      process.stdout.write(`versions that have led: ${led.size}\n`);
      expect(led.size).toBe(2);
    },
    4 * patience,
  );
});
