import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { election } from '../../src/cluster/election/config.ts';
import { lan } from '../../src/cluster/gossip/config.ts';
import { openMemory } from '../../src/cluster/memory.ts';
import { startNode } from '../../src/cluster/node.ts';
import { peerRememberer } from '../../src/cluster/remember-peers.ts';

it('a host that has met no peer since its start keeps their addresses, even after it has stopped counting them', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'stellwerk-peers-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const stored = () => openMemory(folder, 1, (line) => expect.fail(line));
  const peers = ['10.0.0.2:8379', '10.0.0.3:8379'];
  await (await stored()).remember(peers, 2);

  let nowMs = 0;
  const clock = { nowMs: () => nowMs, wallMs: () => nowMs, random: () => 0.5 };
  const self = { id: 'a'.repeat(32), hostname: 'a', name: 'a', version: '1', addr: '10.0.0.1:8379', otherAddrs: [] };
  const options = { self, life: 1, seeds: [], gossip: lan, election: { ...election, remembered: 2 } };
  const state = startNode(options, { nowMs, wallMs: nowMs, random: clock.random });
  const rememberer = peerRememberer(await stored(), () => state, clock);
  const storedAt = async (ms: number) => {
    nowMs = ms;
    rememberer.soon();
    await rememberer.flush();
    return stored();
  };

  expect(await storedAt(election.rememberedMs - 1)).toMatchObject({ peers, others: 2 });
  expect(await storedAt(election.rememberedMs)).toMatchObject({ peers, others: 0 });
});
