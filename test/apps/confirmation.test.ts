import { describe, expect, it } from 'vitest';
import { dueConfirmation } from '../../src/apps/host/confirmation.ts';
import { containerFacts, hasForgottenRun } from '../../src/apps/host/containers.ts';
import type { AppsState } from '../../src/apps/model/state.ts';

function rendered(hosts: readonly string[], failed: readonly string[] = []) {
  const state = { hosts: Object.fromEntries(hosts.map((name) => [name, {}])) } as unknown as AppsState;
  return { isCurrent: true, isRemoved: false, state, roles: failed.map((role) => ({ role, error: 'no space left' })) };
}
const two = ['web1', 'web2'];
const containers = [{ sandbox: 'app@ledger', unconfirmed: true }, { sandbox: 'app@site' }] as never;
const waiting = { boot: { isWaiting: true, waitsAtBoot: true }, containers };

describe('the confirmation of the process configs', () => {
  it('asks for the wait at boot only in a cluster with several hosts, and only once', () => {
    const trees = [false, true].map((waitsAtBoot) => ({
      boot: { isWaiting: false, waitsAtBoot },
      containers: [],
    }));
    expect(trees.map((tree) => dueConfirmation(rendered(two), tree))).toEqual([{ waitsAtBoot: true }, null]);
    expect(trees.map((tree) => dueConfirmation(rendered(['web1']), tree))).toEqual([null, { waitsAtBoot: false }]);
  });

  it('is withheld while the role of a waiting container fails', () => {
    expect(dueConfirmation(rendered(two, ['ledger']), waiting)).toBe(null);
    expect(dueConfirmation(rendered(two, ['site', 'router']), waiting)).toEqual({ waitsAtBoot: true });
  });

  it('is given despite a failed role if the schedule still wants the waiting container', () => {
    const tree = {
      ...waiting,
      containers: [{ name: 'app@ledger/db.0', sandbox: 'app@ledger', unconfirmed: true }] as never,
    };
    const given = [{}, { leaving: true }].map((instance) => {
      const locals = [{ container: 'app@ledger/db.0', instance }] as never;
      return dueConfirmation({ ...rendered(two, ['ledger']), locals }, tree);
    });
    expect(given).toEqual([{ waitsAtBoot: true }, null]);
  });

  it('needs the schedule of a leader, and a removed host refuses it once', () => {
    const stale = { ...rendered(two), isCurrent: false };
    const refused = { ...waiting, boot: { ...waiting.boot, isRefused: true as const } };
    expect(dueConfirmation(stale, waiting)).toBe(null);
    expect([waiting, refused].map((tree) => dueConfirmation({ ...stale, isRemoved: true }, tree))).toEqual([
      'outdated',
      null,
    ]);
  });
});

it('a job that has run before a reset of its host ends without a second start', () => {
  const status = { containers: [{ name: 'app@shop/bill.7', phase: 'waiting', unconfirmed: true }] } as never;
  const outcomes = [{ was_ready: true }, {}].map((seen) => {
    const instance = { kind: 'job', process: 'bill', release: 1, ...seen };
    const locals = [
      { app: { name: 'shop', specs: {} }, name: 'bill', container: 'app@shop/bill.7', instance },
    ] as never;
    const facts = containerFacts(locals, status, { result: () => undefined }, new Map(), 0);
    return [hasForgottenRun(locals, status), facts['shop/bill']?.result?.ok];
  });
  expect(outcomes).toEqual([
    [true, false],
    [false, undefined],
  ]);
});
