import { describe, expect, it } from 'vitest';
import { dueConfirmation } from '../../src/apps/host/confirmation.ts';
import type { AppsState } from '../../src/apps/model/state.ts';

function rendered(hosts: readonly string[], failed: readonly string[] = []) {
  const apps = { ledger: { volumes: { data: 'web1' } }, site: { volumes: {} } };
  const state = { hosts: Object.fromEntries(hosts.map((name) => [name, {}])), apps } as unknown as AppsState;
  return { state, roles: failed.map((role) => ({ role, error: 'no space left' })) };
}
const two = ['web1', 'web2'];
const waiting = { isWaiting: true, waitsAtBoot: true };

describe('the confirmation of the process configs', () => {
  it('asks for the wait at boot only in a cluster with several hosts, and only once', () => {
    const [unset, set] = [false, true].map((waitsAtBoot) => ({ isWaiting: false, waitsAtBoot }));
    expect([unset, set].map((boot) => dueConfirmation(rendered(two), boot))).toEqual([{ waitsAtBoot: true }, null]);
    expect([unset, set].map((boot) => dueConfirmation(rendered(['web1']), boot))).toEqual([
      null,
      { waitsAtBoot: false },
    ]);
  });

  it('is withheld while the role of an app with volumes fails', () => {
    expect(dueConfirmation(rendered(two, ['ledger']), waiting)).toBe(null);
    expect(dueConfirmation(rendered(two, ['site', 'router']), waiting)).toEqual({ waitsAtBoot: true });
  });

  it('is not sent to a tree of version 0.3.0', () => {
    expect(dueConfirmation(rendered(two), undefined)).toBe(null);
  });
});
