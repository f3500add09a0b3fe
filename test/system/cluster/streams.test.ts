// The streams of a program through one and two agents.
import { createHash, randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { maxWindowBytes, windowBytes } from '../../../src/agent/exec/window.ts';
import { startProgram } from '../../../src/cli/cluster/containers/cp/program.ts';
import { linkOver } from '../../../src/client/link.ts';
import { Cluster, hostsObstacle } from '../../support/cluster/cluster.ts';
import { installSandboxes, putFile } from '../../support/cluster/sandboxes.ts';
import { skipped } from '../../support/skipped.ts';

const what = 'the streams of a program';
const obstacle = hostsObstacle();
const container = 'box/sleeper.0';
const sleeper = 'executable: /usr/bin/sleep\narguments: ["100000"]\nvolumes: { /usr: !Readonly /usr }\n';
const data = randomBytes(3 * maxWindowBytes);
const hash = createHash('sha256').update(data).digest('hex');

describe.skipIf(skipped(obstacle === null, what, obstacle ?? ''))(what, { timeout: 120_000 }, () => {
  let cluster: Cluster;

  beforeAll(async () => {
    cluster = new Cluster(2);
    const image = { 'config/sleeper.yaml': sleeper };
    installSandboxes(cluster, { sandboxes: ['box'], sandboxLines: 'allow-exec: true\n', image });
    putFile(join(cluster.configDir, 'scheduler/v1/main.lua'), 'return { scheduler = function() return "{}", "" end }');
    for (const host of cluster.hosts)
      writeFileSync(host.path('lithos/processes/box.yaml'), 'sleeper: { image: app, config: /config/sleeper.yaml }\n');
    await cluster.switchOn();
    for (const host of cluster.hosts)
      await cluster.until('all run', async () => {
        const all = (await host.overview()).nodes.flatMap((each) => (each.reachable ? each.containers : []));
        return all.filter(({ phase }) => phase === 'running').length === 2;
      });
  });
  afterAll(() => cluster?.stop());

  function start(entry: number, host: number, ...argv: readonly string[]) {
    const { addr } = cluster.host(entry);
    const link = async () => linkOver(addr, `http://${addr}`, cluster.token, null);
    return startProgram({ link }, { container, host: cluster.host(host).name }, argv);
  }

  it.each([
    ['one agent', 1, 1],
    ['two agents', 1, 2],
  ])('pass unchanged through %s, with a window for a reader that pauses', async (_, entry, host) => {
    const program = await start(entry, host, 'sh', '-c', 'cat; exit 7');
    const fed = program.feed(Readable.from([data]));
    const output = createHash('sha256');
    let [bytes, waitingBytes] = [0, 0];
    for await (const chunk of program.output as AsyncIterable<Buffer>) {
      output.update(chunk);
      bytes += chunk.length;
      if (waitingBytes > 0 || bytes < data.length / 2) continue;
      await sleep(1_000);
      waitingBytes = 1 + program.output.writableLength;
    }
    await fed;
    expect([output.digest('hex'), (await program.ended).code]).toEqual([hash, 7]);
    expect(waitingBytes).toBeGreaterThan(1.5 * windowBytes);
    expect(waitingBytes).toBeLessThan(maxWindowBytes + windowBytes);
  });

  it('arrive whole if the program ends long before they are read', async () => {
    const size = 8 * 2 ** 20;
    const program = await start(1, 2, 'head', '-c', `${size}`, '/dev/zero');
    let [bytes, hasPaused] = [0, false];
    for await (const chunk of program.output as AsyncIterable<Buffer>) {
      bytes += chunk.length;
      if (hasPaused || bytes < size - 2 ** 20) continue;
      hasPaused = true;
      await sleep(2_000);
    }
    expect([bytes, (await program.ended).code]).toEqual([size, 0]);
  });
});
