import { describe, expect, it } from 'vitest';
import { refusingChanges } from '../../../src/agent/upgrade/gate.ts';
import { countedHosts, earlierReleases, type VersionFacts } from '../../../src/agent/upgrade/versions.ts';
import { versionMismatch } from '../../../src/base/versions.ts';
import { isChange, lostAfterMs, upgradeRefusal } from '../../../src/client/upgrade-rule.ts';
import { type HttpRequest, json, type Route } from '../../../src/http/route.ts';

const peer = (hostname: string, version: string, silentMs = 0) =>
  ({ hostname, version, silentMs, liveness: silentMs > 0 ? 'dead' : 'alive' }) as const;
const refusal = (facts: Partial<VersionFacts>) =>
  upgradeRefusal(
    countedHosts({ self: { hostname: 'web1', version: '0.6.0' }, peers: [], unconverted: [], uptimeMs: 0, ...facts }),
  );

describe('the refusal of changes', () => {
  it('names the hosts that are behind the newest one, also on such a host', () => {
    expect(refusal({ peers: [peer('web2', '0.6.0')] })).toBeNull();
    expect(refusal({ peers: [peer('web3', '0.5.0'), peer('web2', '0.10.0')] })).toBe(
      'the cluster accepts no changes while its hosts differ in version. Upgrade web1 (0.6.0), web3 (0.5.0) to 0.10.0:  stellwerk hosts upgrade root@web1 root@web3',
    );
  });

  it('outlasts the restart of a host, but not its loss', () => {
    expect(refusal({ peers: [peer('web2', '0.5.0', lostAfterMs - 1)] })).toContain('stellwerk hosts remove web2');
    expect(refusal({ peers: [peer('web2', '0.5.0', lostAfterMs)], unconverted: ['web1', 'web2'] })).toBeNull();
  });

  it('waits for a host of the unconverted schedule that this agent has not heard since its start', () => {
    expect(refusal({ unconverted: ['web1'] })).toBeNull();
    expect(refusal({ unconverted: ['web1', 'web2'] })).toContain('Upgrade web2 (0.5.0)');
    expect(refusal({ unconverted: ['web1', 'web2'], uptimeMs: lostAfterMs })).toBeNull();
  });
});

describe('a change', () => {
  const action = (name: string) => ({ button: { role: 'shop', action: name } });

  it.each([
    ['/v1/wait_action', action('deploy')],
    ['/v1/action', action('scale')],
    ['/v1/action', { button: { role: 'web', version: 'v2' } }],
    ['/v1/action', null],
    ['/v1/peer/action', { path: '/v1/wait_action', action: action('rollback') }],
    ['/v1/apps/shop/secrets', {}],
    ['/v1/people', { name: 'bea', role: 'admin' }],
    ['/v1/operations', { kind: 'db-upgrade' }],
    ['/v1/volumes/shop/data/remove', {}],
    ['/v1/peer/operations', { verb: 'start', body: { kind: 'db-restore' } }],
    ['/v1/wait_action', action('stop')],
    ['/v1/wait_action', { button: { action: 'run-isolated', release: 'a-new-id', token: 't' } }],
    ['/v1/a-future-route', {}],
  ])('is %s with %j', (path, body) => expect(isChange(path, body)).toBe(true));

  it.each([
    ['/v1/query_cluster', {}],
    ['/v1/forget', { node: 'web3' }],
    ['/v1/people', { name: 'bea', remove: true }],
    ['/v1/people', { name: 'bea', digest: 'new', stolen: true }],
    ['/v1/peer/operations', { verb: 'follow' }],
    ['/v1/wait_action', { button: { action: 'run-isolated', release: 3, token: 't' } }],
    ['/v1/operations', { kind: 'drain' }],
    ['/v1/wait_action', action('move')],
    ['/v1/peer/action', { path: '/v1/wait_action', action: action('keep-run') }],
    ['/v1/volumes/shop/data/snapshot', {}],
  ])('is not %s with %j', (path, body) => expect(isChange(path, body)).toBe(false));

  it('is refused with a code, whatever its request looks like, and never on an open route', async () => {
    const ask = (route: Pick<Route, 'path' | 'access'>, params = {}) => {
      const [guarded] = refusingChanges(
        [{ ...route, method: 'POST', summary: '', handle: () => json({}) }],
        () => 'no',
      );
      return guarded?.handle({ path: '/v1/drain', params, body: {} } as HttpRequest);
    };
    const ofVolume = { path: '/v1/volumes/:app/:volume/:operation', access: 'act' } as const;
    expect(await ask(ofVolume, { app: 'a', volume: 'b', operation: 'remove' })).toEqual({
      status: 409,
      json: { error: 'no', code: 'versions-differ' },
    });
    expect(await ask(ofVolume, { app: 'a', volume: 'b', operation: 'snapshot' })).toMatchObject({ status: 200 });
    expect(await ask({ path: '/v1/webhooks/:app', access: 'open' })).toMatchObject({ status: 200 });
  });
});

it('the scheduler does not take another patch number for the preceding release', () => {
  const hosts = ['0.5.2', '0.6.0', '0.7.0'].map((version) => ({ hostname: `at ${version}`, version, isSilent: false }));
  expect(earlierReleases(hosts, '0.6.1')).toEqual({ 'at 0.5.2': '0.5.2' });
});

it('a command says which side to upgrade if the minor versions differ', () => {
  expect([versionMismatch('0.6.0', '0.6.3'), versionMismatch('0.6.0', undefined)]).toEqual([null, null]);
  expect(versionMismatch('0.10.0', '0.9.2')).toContain('Upgrade the hosts');
  expect(versionMismatch('0.6.0', '1.0.0')).toContain('Upgrade this command to version 1.0');
});
