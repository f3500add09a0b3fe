import { describe, expect, it } from 'vitest';
import type { RebootMark } from '../../../src/agent/drain/model/api.ts';
import type { Work } from '../../../src/agent/drain/model/work.ts';
import type { Silence } from '../../../src/agent/problems/silence.ts';
import type { CopyView } from '../../../src/apps/model/api.ts';
import { newFaults } from '../../../src/cli/install/health.ts';
import { drainProgress, drainResult } from '../../../src/cli/install/reboot/drain-result.ts';
import { usualTimes } from '../../../src/cli/install/reboot/options.ts';
import {
  faultsOfHosts,
  faultsWithCopies,
  localNotice,
  planReboot,
  stopLines,
} from '../../../src/cli/install/reboot/plan.ts';
import { dueScopes, laterScopes, scopesOf } from '../../../src/cli/install/reboot/silences.ts';
import type { ClusterStatus } from '../../../src/cli/install/status.ts';
import { nextStep } from '../../../src/cli/install/turns.ts';
import { acceptedFaults } from '../../../src/cli/install/watch.ts';
import { realTime } from '../../../src/client/clock.ts';
import { clusterAt, fresh, member } from './hosts.ts';

const cluster = (changes: Partial<ClusterStatus> = {}, count = 3): ClusterStatus =>
  clusterAt(['10.0.0.1', '10.0.0.2', '10.0.0.3'].slice(0, count), { drained: {}, ...changes });

function plan(reboots: Readonly<Record<string, RebootMark>>, numbers = [1, 2, 3], local = 0) {
  const status = { ...cluster({ drained: { web1: 'hosts reboot', web3: 'new disk' } }), reboots };
  return planReboot(
    numbers.map((number) => ({ host: member(number), status, boot: 'now', isLocal: number === local })),
  );
}

function orderOf(steps: ReturnType<typeof plan>): readonly string[] {
  const next = nextStep(steps, 'web1');
  return next === undefined ? [] : [next.host.hostname, ...orderOf(steps.filter((each) => each !== next))];
}

function app(name: string, host: string, copy?: string, state: CopyView['state'] = 'current', ready = 1) {
  const copies = copy === undefined ? [] : [{ host: copy, state, upTo: null, problem: null }];
  const processes = [{ name: 'db', wanted: 1, ready }];
  return { name, removing: false, processes, storage: [{ name: 'data', host, copies }] };
}

const work = (name: string, stays: string | null, ofApp = true): Work => ({
  name,
  app: ofApp ? (name.split('/')[0] ?? '') : null,
  count: 1,
  stays,
});

describe('the plan of a reboot', () => {
  it('takes an unfinished host first, then the others, the leader, and the host that runs the command', () => {
    expect(orderOf(plan({}))).toEqual(['web2', 'web3', 'web1']);
    expect(orderOf(plan({ web1: { boot: null } }))).toEqual(['web1', 'web2', 'web3']);
    expect(orderOf(plan({}, [1, 2, 3], 2))).toEqual(['web3', 'web1', 'web2']);
    expect(orderOf(plan({ web2: { boot: 'old' } }, [1, 2, 3], 2))).toEqual(['web2', 'web3', 'web1']);
  });

  it.each([
    [null, false, false],
    [{ boot: null }, true, false],
    [{ boot: 'now' }, true, false],
    [{ boot: 'old' }, true, true],
  ])('tells from the mark %j of a drain how far an earlier command got', (mark, isUnfinished, hasRebooted) => {
    expect(plan(mark === null ? {} : { web1: mark }, [1])).toMatchObject([{ isUnfinished, hasRebooted }]);
  });

  it('refuses to take down a second host beside an unfinished one', () => {
    expect(() => plan({ web3: { boot: null } }, [1])).toThrow('Name it too, or run: stellwerk hosts undrain web3');
    expect(plan({}, [1])).toHaveLength(1);
  });

  it.each([
    [fresh(1), 'no agent', 'it is in no cluster'],
    [member(1), 'no agent', 'root@web1: no agent'],
  ])('refuses a host that it cannot drain (%#)', (host, status, text) => {
    expect(() => planReboot([{ host, status, boot: 'now', isLocal: false }])).toThrow(text);
  });
});

describe('the health around a reboot', () => {
  const status = cluster({ apps: [app('shop', 'web1', 'web2', 'new', 0)] });

  it('includes the copies of volumes', () => {
    expect(faultsWithCopies('web1', status).map(({ text }) => text)).toEqual([
      'shop/db has 0 of 1 ready instances',
      'the copy of shop/data on web2 is not current',
    ]);
  });

  it('counts failed requests unless they are silenced', () => {
    const errors = {
      kind: 'app-errors',
      severity: 'error',
      message: '',
      host: null,
      sandbox: null,
      role: null,
    } as const;
    const counts = [errors, { ...errors, silencedUntil: 1 }].map(
      (each) => faultsWithCopies('web1', cluster({ problems: [each] })).length,
    );
    expect(counts).toEqual([1, 0]);
  });

  it('leaves out the apps before the undrain, which they may be waiting for', () => {
    expect(faultsOfHosts('web1', status)).toEqual([]);
    expect(faultsOfHosts('web1', { ...status, leader: null })).toHaveLength(1);
  });
});

describe('a copy that is not current at the start', () => {
  const lateOn = (host: string) => faultsWithCopies('web1', cluster({ apps: [app('shop', 'web1', host, 'new')] }));

  function start(currentAtMs: number, changes: { acceptsErrors?: true; isUnfinished?: true } = {}) {
    let nowMs = 0;
    const pause = async (): Promise<void> => {
      nowMs += 1_000;
    };
    return acceptedFaults(
      async () => (nowMs < currentAtMs ? lateOn('web2') : []),
      { what: 'reboot', acceptsErrors: false, isUnfinished: false, deadlineMs: 600_000, ...changes },
      { ...realTime, nowMs: () => nowMs, sleep: pause },
    );
  }

  it('is awaited until the deadline', async () => {
    expect(await start(590_000)).toEqual([]);
    await expect(start(610_000)).rejects.toThrow('the copy of shop/data on web2 is not current');
  });

  it('still counts after an unfinished host', async () => {
    expect(await start(Infinity, { isUnfinished: true })).toEqual([]);
  });

  it('is accepted with --force, but not on another host', async () => {
    const known = await start(Infinity, { acceptsErrors: true });
    expect(['web2', 'web3'].map((host) => newFaults(lateOn(host), known).length)).toEqual([0, 1]);
  });
});

describe('the drain before a reboot', () => {
  const outputOf = (...events: readonly object[]): string => events.map((each) => JSON.stringify(each)).join('\n');
  const pinned = work('shop/db', 'its volume "data" is on web1');
  const moving = { app: 'shop', process: 'db', to: 'web2' };

  it('accepts what no other host can take', () => {
    expect(drainResult(outputOf(moving, { empty: true }), false)).toEqual({ staying: [], obstacles: [] });
    const output = `shop/db cannot leave with its data.\n${outputOf({ empty: false, left: [pinned] })}`;
    expect(drainResult(output, false)).toEqual({ staying: [pinned], obstacles: [] });
  });

  it.each([
    ['the data of shop/db has not moved', outputOf(moving, { empty: false, left: [pinned] })],
    ['shop/web has not left in time', outputOf({ empty: false, left: [work('shop/web', null)] })],
    ['jobs cancel shop/run', outputOf({ empty: false, left: [{ ...work('shop/run', null), isRun: true }] })],
    ['the drain has failed', 'stellwerk hosts drain: nothing was changed'],
  ])('stops, also with --force, if %s', (text, output) => {
    expect(drainResult(output, true).obstacles).toEqual([expect.stringContaining(text)]);
  });

  it('passes over a container of no app only with --force', () => {
    const output = outputOf({ empty: false, left: [work('own/worker.0', null, false)] });
    expect([false, true].map((force) => drainResult(output, force).obstacles.length)).toEqual([1, 0]);
  });

  it('tells what moves', () => {
    const lines = outputOf(moving, { name: 'shop/web', to: ['web3'] }, { empty: true }).split('\n');
    expect(lines.map(drainProgress)).toEqual([
      'shop/db moves to web2 with its data',
      'shop/web has left for web3',
      null,
    ]);
  });
});

describe('the silences of a reboot', () => {
  const ofHost = { kind: null, host: 'web1' };

  it('cover the host, and only those apps that it can disturb', () => {
    const apps = [app('here', 'web1'), app('copied', 'web2', 'web1'), app('far', 'web2', 'web3'), app('stuck', 'web2')];
    const scopes = scopesOf(cluster({ apps }), 'web1', [work('stuck/web', 'no other host takes it')]);
    expect(scopes.map(({ kind, host, app: name }) => `${kind ?? 'all'} ${host ?? name}`)).toEqual([
      'all web1',
      'all here',
      'copy-missing copied',
      'copy-behind copied',
      'all stuck',
    ]);
  });

  it.each([1, 2])('cover the missing leader of %i hosts', (count) => {
    expect(scopesOf(cluster({}, count), 'web1', [])).toEqual([ofHost, { kind: 'no-leader', host: null }]);
  });

  it('leave only the failed requests of a stopped app silent afterwards', () => {
    const own = { host: null, until: 1, by: 'root', reason: '', reboot: 'during' } as const;
    const present = [
      { ...own, ...ofHost },
      { ...own, kind: null, app: 'here' },
      { ...own, kind: 'copy-behind', app: 'far' },
    ];
    expect(laterScopes(present)).toEqual([{ kind: 'app-errors', host: null, app: 'here' }]);
  });

  it('do not replace that of a person', () => {
    const present: Silence = { ...ofHost, until: 1, by: 'root', reason: 'hosts reboot' };
    expect(dueScopes([ofHost], [present])).toEqual([]);
    expect(dueScopes([ofHost], [{ ...present, reboot: 'during' }])).toEqual([ofHost]);
  });
});

describe('a reboot that stops', () => {
  const options = { ...usualTimes, keepVolumes: true, force: false, run: 'apt-get upgrade -y', watch: 3_000 };
  const progress = { done: ['web2'], left: [member(1), member(3)] };

  it('names the command for the remaining hosts, with the same options', () => {
    expect(stopLines({ ...progress, current: { name: 'web3', staysDrained: false, isDown: false } }, options)).toEqual([
      'Finished: web2. web3 stays drained.',
      `To continue: stellwerk hosts reboot --run 'apt-get upgrade -y' --keep-volumes --watch 3s root@web1 root@web3`,
      'To give it work again instead: stellwerk hosts undrain web3',
    ]);
  });

  it('says what is left when it ends with its own host', () => {
    expect(localNotice(member(1), false, options)).toMatch(
      /To finish afterwards: stellwerk hosts reboot .* root@web1$/,
    );
    expect(localNotice(member(1), true, options)).toMatch(
      /stays drained.*silences end by themselves within 23 minutes/,
    );
  });

  it('does not advise to undrain a host that was drained before', () => {
    const current = { name: 'web3', staysDrained: true, isDown: true };
    expect(stopLines({ ...progress, current }, options).at(-1)).toMatch(/^To continue when web3 is back: /);
  });
});
