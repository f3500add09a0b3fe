// Two hosts that share their records. Each fetch waits until the test lets it fail, so no build is needed.

import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Starter } from '../../../../src/agent/operations/state.ts';
import { openRecords } from '../../../../src/agent/records/store.ts';
import { branchDeployer } from '../../../../src/features/builder/agent/git/deployer.ts';
import { hookDeliveries, resumeAfterMs } from '../../../../src/features/builder/agent/hooks/deliveries.ts';
import type { HookPorts } from '../../../../src/features/builder/agent/hooks/ports.ts';
import type { Builder } from '../../../../src/features/builder/agent/ports.ts';
import { hookRecords, type StoredHook } from '../../../../src/features/builder/records.ts';
import type { TaskEnd } from '../../../../src/features/builder/task.ts';
import { problem, RequestFailure } from '../../../../src/http/route.ts';
import { until } from '../../../support/until.ts';

const unused = (): never => {
  throw new Error('the test does not get this far');
};
const hook: StoredHook = {
  ...{ url: '/forge', branch: 'main', hasPreviews: true, hostKeys: [] },
  ...{ sealed: '-', deployKey: '-', revision: 0 },
};

async function twoHosts() {
  const records = openRecords({
    ...{ storageDir: null, keys: [], peers: { members: () => [], onChange: () => () => {} }, needed: () => 1 },
    ...{ http: { postJson: unused }, nowMs: Date.now, random: Math.random, log() {} },
  });
  onTestFinished(() => records.stop());
  await records.set(hookRecords.change('shop', hook));
  const cluster = { preferred: 'a', silent: '', excluded: '', isUpgrading: false };
  const handlers = new Map<string, (body: never, sender: Starter) => Promise<unknown>>();
  const fetches: { readonly host: string; end(): void }[] = [];

  function start(hostname: string) {
    const builder: Builder = {
      hostFor: async () => cluster.preferred,
      onHost(_call, handle) {
        handlers.set(hostname, handle);
        return async (host, body, sender) =>
          host === cluster.silent
            ? problem(502, 'no answer')
            : ((handlers.get(host) ?? unused)(body as never, sender) as never);
      },
      gitTask() {
        if (hostname === cluster.excluded) throw new RequestFailure(409, 'it is excluded', { code: 'no-builder' });
        const ended = new Promise<TaskEnd>((resolve) => {
          fetches.push({ host: hostname, end: () => resolve({ exit: 1, cause: null, text: 'the fetch has ended' }) });
        });
        return { ended, async send() {}, stop() {} };
      },
      queue: unused,
    };
    const ports: HookPorts = {
      ...{ builder, hostname, records, secretsKeyFile: '', acceptsChanges: () => !cluster.isUpgrading },
      ...{ state: () => null, apiFor: unused, warn: console.warn },
    };
    return hookDeliveries(ports, branchDeployer(ports));
  }

  start('a');
  const deliveries = start('b');
  /** Returns the host that has taken it. */
  function deliver(): Promise<string> {
    const { id } = deliveries.accept('shop', 'main');
    return until(() => deliveries.of('shop').find((each) => each.id === id)?.host);
  }
  const fetch = (at: number) => until(() => fetches[at]);
  expect(await deliver()).toBe('a');
  await fetch(0);
  cluster.preferred = 'b';
  return { cluster, deliveries, deliver, fetch, states: () => deliveries.of('shop').map(({ state }) => state) };
}

it('a delivery waits during an upgrade, and is handed out afterwards', async () => {
  const { cluster, deliveries, fetch, states } = await twoHosts();
  (await fetch(0)).end();
  await until(() => states()[0] === 'failed');
  cluster.isUpgrading = true;
  const { id } = deliveries.accept('shop', 'main');
  const delivery = () => deliveries.of('shop').find((each) => each.id === id);
  await until(delivery);
  const later = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 2 * resumeAfterMs);
  onTestFinished(() => later.mockRestore());
  expect([await deliveries.resume(), delivery()?.state, delivery()?.host]).toEqual([true, 'waiting', undefined]);
  cluster.isUpgrading = false;
  await deliveries.resume();
  expect((await fetch(1)).host).toBe('b');
});

describe('after another host has become that of the builds, a delivery', () => {
  it('waits behind the pending ones, and goes to the new host once they have ended', async () => {
    const { deliver, fetch, states } = await twoHosts();
    expect(await deliver()).toBe('a');
    (await fetch(0)).end();
    (await fetch(1)).end();
    await until(() => states().every((state) => state === 'failed'));
    expect(await deliver()).toBe('b');
  });

  it('does not wait for a host that is silent', async () => {
    const { cluster, deliver } = await twoHosts();
    cluster.silent = 'a';
    expect(await deliver()).toBe('b');
  });

  it('moves on in its turn if the former host may no longer build', async () => {
    const { cluster, deliver, fetch } = await twoHosts();
    cluster.excluded = 'a';
    expect(await deliver()).toBe('a');
    (await fetch(0)).end();
    expect((await fetch(1)).host).toBe('b');
  });
});
