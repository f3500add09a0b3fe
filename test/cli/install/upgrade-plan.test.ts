import { describe, expect, it } from 'vitest';
import { compareVersions } from '../../../src/base/versions.ts';
import { type Fault, faultsOf, lastingFaults, newFaults } from '../../../src/cli/install/health.ts';
import type { ClusterStatus } from '../../../src/cli/install/status.ts';
import { nextStep } from '../../../src/cli/install/turns.ts';
import { planUpgrade, stopLines } from '../../../src/cli/install/upgrade-plan.ts';
import { acceptedFaults } from '../../../src/cli/install/watch.ts';
import { realTime } from '../../../src/client/clock.ts';
import { clusterAt, fresh, member, packagesOf } from './hosts.ts';

const packages = packagesOf('stellwerk_0.5.0-1_amd64.deb', 'stellwerk_0.6.0-1_amd64.deb');
const stepsOf = (hosts: readonly ReturnType<typeof fresh>[], mayDowngrade = false) =>
  planUpgrade(
    hosts.map((host) => ({ host, status: null })),
    packages,
    mayDowngrade,
  ).steps;

describe('an upgrade', () => {
  it('orders versions by their numbers, and a pre-release before its release', () => {
    const ordered = ['0.9.0', '0.10.0~rc2', '0.10.0~rc10', '0.10.0', '1.0.0'];
    expect([...ordered].reverse().sort(compareVersions)).toEqual(ordered);
  });

  it('skips the hosts that have the newest package', () => {
    expect(stepsOf([member(1, '0.6.0'), member(2, '0.5.0')])).toMatchObject([
      { from: '0.5.0', file: { version: '0.6.0' } },
    ]);
  });

  it('goes back only if asked', () => {
    expect(() => stepsOf([member(1, '0.7.0')])).toThrow(/root@web1: it has version 0.7.0.*--downgrade/);
    expect(stepsOf([member(1, '0.7.0')], true)).toHaveLength(1);
  });

  it('goes back only until the stored data is converted', () => {
    const back = (readableFrom: string, version = '0.5.0') => {
      const status = clusterAt(['10.0.0.1'], { version: '0.6.1' });
      const older = packagesOf(`stellwerk_${version}-1_amd64.deb`);
      return planUpgrade([{ host: member(1, '0.6.1'), status }], older, true, readableFrom).steps;
    };
    expect([back('0.5'), back('0.6', '0.6.0')]).toMatchObject([[{ from: '0.6.1' }], [{ from: '0.6.1' }]]);
    expect(() => back('0.6')).toThrow('needs version 0.6 or newer, so it cannot go back to 0.5.0');
    expect(() => back('0.5', '0.4.0')).toThrow('cannot go back to 0.4.0');
  });

  it('skips no release', () => {
    expect(() => stepsOf([member(1, '0.5.0'), member(2, '0.4.0')])).toThrow(
      /web2: it has version 0.4.0. First .* 0.5.0/,
    );
  });

  it('does not advise the way back after the conversion', () => {
    const changed = stepsOf([member(1, '0.5.0')]);
    expect(stopLines({ version: '0.6.0', changed, left: [], readableFrom: '0.6' }).join()).not.toContain('go back');
  });

  it.each([
    [fresh(2), 'is not installed'],
    [member(2, '0.5.0', { architecture: 'arm64' }), 'stellwerk_0.6.0-1_arm64.deb'],
    [member(2, '0.5.0', { installed: { version: '0.5.0', kind: 'other' } }), 'not installed from a Debian or RPM'],
  ])('changes no host if one cannot follow: %#', (host, reason) => {
    expect(() => stepsOf([member(1, '0.5.0'), host])).toThrow(reason);
  });

  it('restarts an agent that is older than its package', () => {
    const { steps } = planUpgrade(
      [{ host: member(1, '0.6.0'), status: clusterAt(['10.0.0.1'], { version: '0.5.0' }) }],
      packages,
      false,
    );
    expect(steps).toMatchObject([{ from: '0.5.0', file: null }]);
  });

  it('takes the leader last, unless its installation was interrupted', () => {
    const steps = stepsOf([member(1, '0.5.0'), member(2, '0.5.0')]);
    expect(nextStep(steps, 'web1')?.host.hostname).toBe('web2');
    expect(nextStep(steps.slice(0, 1), 'web1')?.host.hostname).toBe('web1');
    const interrupted = member(1, '0.6.0', { installed: { version: '0.6.0', kind: 'unfinished' } });
    expect(nextStep(stepsOf([member(2, '0.5.0'), interrupted]), 'web1')?.host.hostname).toBe('web1');
  });

  it('says after a stop how to go back', () => {
    const steps = stepsOf([member(1, '0.5.0'), member(2, '0.5.0')]);
    expect(stopLines({ version: '0.6.0', changed: steps.slice(1), left: steps.slice(0, 1) })).toEqual([
      'Changed to 0.6.0: web2.',
      'Not changed: web1 (0.5.0).',
      expect.stringContaining('same command'),
      'To go back, while a host with the former version answers: stellwerk hosts upgrade --downgrade --package PACKAGE_OF_0.5.0 root@web2',
    ]);
  });
});

describe('the health of a cluster', () => {
  const faults = (changes: Partial<ClusterStatus>) => faultsOf('web1', clusterAt(['10.0.0.1'], changes));
  const problem = {
    kind: 'disk-full',
    severity: 'warning',
    message: '',
    host: 'web1',
    sandbox: null,
    role: null,
  } as const;

  it('suffers from what agents do not report yet', () => {
    const nodes = [{ hostname: 'web2', addr: '', liveness: 'alive', reachable: false, version: null }] as const;
    const apps = [{ name: 'shop', removing: false, processes: [{ name: 'web', wanted: 2, ready: 1 }] }];
    expect(faults({ leader: null, nodes, apps }).map(({ text }) => text)).toEqual([
      'the cluster has no leader',
      'web2 does not answer web1',
      'shop/web has 1 of 2 ready instances',
    ]);
  });

  it('has no new fault if a later version reports a job that had failed before', () => {
    const last = { start: 1, end: 2, ok: false, text: 'ended with code 3' };
    const apps = [{ name: 'shop', removing: false, processes: [], jobs: [{ name: 'report', last }] }];
    const after = faults({ apps, problems: [{ ...problem, kind: 'job-failing' }] });
    expect(newFaults(after, faults({ apps }))).toEqual([]);
    expect(newFaults(after, [])).toMatchObject([{ key: 'job shop/report' }]);
  });

  it('has no new fault if visitors of an app that was down get errors', () => {
    const shop = (ready: number) => [{ name: 'shop', removing: false, processes: [{ name: 'web', ready, wanted: 2 }] }];
    const errors = faults({ problems: [{ ...problem, kind: 'app-errors', app: 'shop' }] });
    expect([0, 1].map((ready) => newFaults(errors, faults({ apps: shop(ready) })).length)).toEqual([0, 1]);
  });

  it('does not suffer from the files that an app publishes', () => {
    expect(faults({ problems: [{ ...problem, kind: 'private-files-served', severity: 'error' }] })).toEqual([]);
  });

  it('does not suffer from different versions', () => {
    expect(faults({ problems: [{ ...problem, kind: 'version-difference' }] })).toEqual([]);
  });

  it('has a new fault if a known one spreads or gets worse, but not if its text changes', () => {
    const added = (changes: Partial<ClusterStatus['problems'][number]>) =>
      newFaults(faults({ problems: [{ ...problem, ...changes }] }), faults({ problems: [problem] })).length;
    expect([added({ host: 'web2' }), added({ severity: 'error' }), added({ message: '4 %' })]).toEqual([1, 1, 0]);
  });

  /** One character for each second: `x` has a fault. */
  it.each([
    ['xx....', 0, 5],
    ['..x....', 0, 6],
    ['xxxxxxx....', 0, 10],
    ['..x..x..x', 1, 8],
    ['xxxxxxxxx', 1, 8],
  ])('with the history %s ends with %i faults after %i s', async (history, count, seconds) => {
    let now = 0;
    const clock = { ...realTime, nowMs: () => now * 1000, sleep: async () => void now++ };
    const look = async (): Promise<readonly Fault[]> => faults(history[now] === '.' ? {} : { leader: null });
    const lasting = await lastingFaults(look, { watchMs: 3000, deadlineMs: 8000 }, clock);
    expect([lasting.length, now]).toEqual([count, seconds]);
  });
});

describe('a cluster without a leader', () => {
  const problem = {
    kind: 'no-leader',
    severity: 'critical',
    message: 'No leader',
    host: null,
    sandbox: null,
    role: null,
  };
  const electing = clusterAt(['10.0.0.1', '10.0.0.2'], { leader: null, problems: [problem] } as Partial<ClusterStatus>);

  async function waitedMs(status: ClusterStatus, electedAtMs: number): Promise<number> {
    let nowMs = 0;
    await acceptedFaults(
      async () => (nowMs < electedAtMs ? faultsOf('web1', status) : []),
      { what: 'upgrade', acceptsErrors: false, isUnfinished: false, deadlineMs: 120_000 },
      {
        ...realTime,
        nowMs: () => nowMs,
        sleep: async (ms) => {
          nowMs += ms;
        },
      },
    );
    return nowMs;
  }

  it('gets the time for a slow election', async () => {
    expect(await waitedMs(electing, 30_000)).toBe(30_000);
  });

  it('is refused early if a host does not answer', async () => {
    const nodes = electing.nodes.map((node) => ({ ...node, reachable: node.hostname === 'web1' }));
    await expect(waitedMs({ ...electing, nodes }, 30_000)).rejects.toThrow('web2 does not answer web1');
  });
});
