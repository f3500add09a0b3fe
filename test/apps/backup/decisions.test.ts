import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { StorageView } from '../../../src/apps/model/api.ts';
import type { AppState, AppsState } from '../../../src/apps/model/state.ts';
import { unprotectedNotes } from '../../../src/apps/storage/model/copy-view.ts';
import { parse } from '../../../src/base/schema.ts';
import { checkedAccess } from '../../../src/features/backups/access.ts';
import { Comparisons, numberBackup } from '../../../src/features/backups/agent/comparison.ts';
import { confirmation } from '../../../src/features/backups/agent/confirmation.ts';
import { noteFetched } from '../../../src/features/backups/agent/fetches.ts';
import { isSameKey } from '../../../src/features/backups/agent/password.ts';
import { backupRoutes, backupsView } from '../../../src/features/backups/agent/routes.ts';
import { runNext } from '../../../src/features/backups/agent/runner.ts';
import { originOfNewSeries } from '../../../src/features/backups/agent/setup.ts';
import { combined, recordOf } from '../../../src/features/backups/agent/upkeep.ts';
import { lastNumbered, nextAncestry, undecidedSubjects } from '../../../src/features/backups/ancestry.ts';
import {
  type Backup,
  type Catalog,
  newestOf,
  readCatalog,
  receiptTags,
  viewOf,
} from '../../../src/features/backups/catalog.ts';
import { chooseBackups, lastSaved } from '../../../src/features/backups/choose.ts';
import { chooseState, olderStateLines } from '../../../src/features/backups/command/host/choose-state.ts';
import { wishesOf } from '../../../src/features/backups/command/host/recover.ts';
import { dueText } from '../../../src/features/backups/command/show.ts';
import { backupsContract } from '../../../src/features/backups/contract.ts';
import { type LeftBackup, usualPolicy } from '../../../src/features/backups/model/api.ts';
import { locationOf } from '../../../src/features/backups/model/location.ts';
import { isTaskOf, planTasks, setRulesOf, type Task } from '../../../src/features/backups/plan.ts';
import { backupFindings } from '../../../src/features/backups/problems.ts';
import { type Ancestry, type Result, readShared, type Shared } from '../../../src/features/backups/records.ts';
import { chooseVolumes } from '../../../src/features/backups/recovery-point.ts';
import { versionProblem } from '../../../src/features/backups/restic-version.ts';
import {
  expiredBackups,
  expiredDespiteForgery,
  silentStages,
  snapshotsToForget,
} from '../../../src/features/backups/retention.ts';

const [minute, hour, day] = [60_000, 3_600_000, 86_400_000];
/** A Monday, at midnight. */
const start = Date.UTC(2026, 0, 5);
let count = 0;

function backup(atMs: number, { cluster = 'ours', subject = 'wiki/data', id = 'v', generation = 1, data = '' } = {}) {
  const own = (++count).toString(16).padStart(8, '0');
  const meta = {
    id: 's',
    atMs,
    reason: 'backup',
    volume: { id, generation },
    origin: '',
    content: {},
    firstId: 0,
  } as const;
  const part = { file: 'data.tar', snapshot: data || `d${own.slice(1)}`, bytes: 1, sha256: '0'.repeat(64) };
  return { id: own, cluster, subject, atMs, host: 'web1', parts: [part], meta } satisfies Backup;
}

const newestFirst = (list: readonly Backup[]) => list.toSorted((a, b) => b.atMs - a.atMs);
const onlyLast = { ...usualPolicy, keepLast: 1, keepDaily: 0, keepWeekly: 0, keepMonthly: 0 };

const log = (atMs: number) => backup(atMs, { subject: 'wiki/log', id: 'l' });
const stateAt = (atMs: number, more: Partial<Backup> = {}): Backup => ({
  ...backup(atMs, { subject: 'state' }),
  ...more,
});

describe('retention', () => {
  it('keeps or deletes the backups of one moment together, and keeps a complete set', () => {
    const [old, whole, halves] = [
      [backup(1), log(1)],
      [backup(2), log(2)],
      [backup(3), log(4)],
    ];
    expect(expiredBackups(newestFirst([...old, ...whole, ...halves]), 'ours', onlyLast)).toEqual(old);
  });

  it('deletes the backups of a stage that has expired, unless its expiry was ended', () => {
    const all: Backup[] = [2, 1].map((atMs) => ({ ...backup(atMs), expires: true }));
    expect(expiredBackups(all, 'ours', usualPolicy, new Set())).toEqual(all);
    expect(expiredBackups(all, 'ours', usualPolicy, new Set(['v']))).toEqual([]);
    expect(expiredBackups(all, 'ours', usualPolicy, null)).toEqual([]);
    expect(expiredBackups([backup(3), ...all], 'ours', usualPolicy, new Set())).toEqual([]);
  });

  it('from another machine keeps recent, weekly and monthly backups, whatever is forged', async () => {
    const real = Array.from({ length: 100 }, (_, index) => backup(start + index * day));
    const policy = { ...onlyLast, keepWeekly: 2, keepMonthly: 3, keepWithinMs: 2 * day };
    const kept = (forged: readonly Backup[]) => {
      const expired = expiredDespiteForgery(newestFirst([...real, ...forged]), policy, start + 100 * day);
      return real
        .filter((each) => !expired.includes(each))
        .map(({ atMs }) => new Date(atMs).toISOString().slice(5, 10));
    };
    const safe = ['02-01', '03-01', '04-01', '04-06', '04-13', '04-14'];
    expect(kept(real.map(({ atMs }) => backup(atMs + 1)))).toEqual(safe);
    const forgery = fc.record({ atMs: fc.integer({ min: start, max: start + 200 * day }), expires: fc.boolean() });
    await fc.assert(
      fc.property(fc.array(forgery), (list) => {
        const forged = list.map(({ atMs, expires }) => ({ ...backup(atMs), ...(expires && { expires }) }));
        expect(kept(forged)).toEqual(expect.arrayContaining(safe));
      }),
    );
  });

  it('from another machine keeps the last backups of a stage until the operator drops it', () => {
    const stage = [2, 1].map((atMs): Backup => ({ ...backup(atMs, { subject: 'wiki_pr/data' }), expires: true }));
    const all = [backup(3), ...stage];
    const policy = { ...onlyLast, keepWithinMs: day };
    expect(expiredDespiteForgery(all, policy, start)).toEqual(stage.slice(1));
    expect(silentStages(all, start)).toEqual(['wiki_pr']);
    expect(expiredDespiteForgery(all, { ...policy, droppedStages: ['wiki_pr', 'wiki'] }, start)).toEqual(stage);
  });

  it('keeps the last backups, and the last one of each day, week and month', () => {
    const all = newestFirst(Array.from({ length: 80 }, (_, index) => backup(start + index * 12 * hour)));
    const expired = expiredBackups(all, 'ours', {
      ...onlyLast,
      keepLast: 2,
      keepDaily: 2,
      keepWeekly: 2,
      keepMonthly: 2,
    });
    const kept = all
      .filter((each) => !expired.includes(each))
      .map(({ atMs }) => new Date(atMs).toISOString().slice(5, 13));
    expect(kept).toEqual(['02-13T12', '02-13T00', '02-12T12', '02-08T12', '01-31T12']);
  });

  it('never deletes a backup of another cluster, or the last one of a volume or generation', async () => {
    const traits = fc.record({
      cluster: fc.constantFrom('ours', 'lost'),
      subject: fc.constantFrom('wiki/data', 'shop/data'),
      id: fc.constantFrom('first', 'second'),
      generation: fc.integer({ min: 1, max: 2 }),
    });
    const property = fc.property(fc.array(traits, { maxLength: 40, size: 'max' }), (list) => {
      const all = newestFirst(list.map((each, index) => backup(start + index * day, each)));
      const keyOf = ({ subject, meta }: Backup) => JSON.stringify([subject, meta?.volume]);
      for (const expired of expiredBackups(all, 'ours', onlyLast)) {
        expect(expired.cluster).toBe('ours');
        expect(all.find((each) => each.cluster === 'ours' && keyOf(each) === keyOf(expired))).not.toBe(expired);
      }
    });
    await fc.assert(property);
  });

  const [old, shared, last] = [backup(1), backup(2, { data: 'aaaaaaaa' }), backup(3, { data: 'aaaaaaaa' })];
  const data = (id: string, atMs = start, cluster = 'ours') => ({ id: id.padEnd(64, '0'), cluster, atMs });
  const catalog: Catalog = {
    backups: [last, shared, old],
    data: [
      ...[data(old.parts[0].snapshot), data('aaaaaaaa', 0)],
      ...[data('b-running'), data('c-broken', 0), data('e-foreign', 0, 'lost')],
    ],
    logs: [],
    unreadable: 0,
  };

  it('frees only data that no backup needs, and gives a running backup time', () => {
    expect(snapshotsToForget(catalog, [old, shared], { cluster: 'ours', nowMs: start + day })).toEqual({
      receipts: [old.id, shared.id],
      data: [data(old.parts[0].snapshot).id, data('c-broken').id],
    });
  });

  it('frees no data while a newer version has written receipts', () => {
    expect(snapshotsToForget({ ...catalog, unreadable: 1 }, [old], { cluster: 'ours', nowMs: start }).data).toEqual([]);
  });
});

describe('a recovery', () => {
  const ids = new Map([['wiki/data', 'v']]);
  const taken = (state: Backup, others: readonly Backup[], untilMs?: number) =>
    chooseVolumes({ backups: newestFirst([state, ...others]), state, untilMs }, ids).backups.get('wiki/data')?.id;

  it('takes the volume that the state names, also under a former name', () => {
    const right = backup(1, { subject: 'wiki/old' });
    expect(taken(stateAt(2), [right, backup(3, { id: 'later' })])).toBe(right.id);
    expect(taken(stateAt(2), [backup(3, { id: 'later' })])).toBeUndefined();
  });

  it('takes the volumes of the run of an earlier state, although that has saved them later', () => {
    const [first, second, third] = [1, 11, 12].map((atMs, run) => ({ ...backup(atMs), run: `${run}` }));
    const all = [first!, second!, third!, stateAt(13)];
    expect(taken(stateAt(10, { run: '1' }), all)).toBe(second!.id);
    expect(taken(stateAt(10, { run: '0' }), all)).toBe(first!.id);
    expect(taken(stateAt(10), all)).toBe(second!.id);
    expect(taken(stateAt(3), all)).toBe(first!.id);
    expect(taken(stateAt(3), all.slice(0, -1))).toBe(third!.id);
  });

  it('warns that an earlier state gives access back, unless only another cluster has a later one', () => {
    const [later, state] = [stateAt(8), stateAt(2)];
    expect(olderStateLines([later, state], state).join()).toMatch(/not the newest.*--stolen.*keys replace/);
    expect(olderStateLines([later, state], later)).toEqual([]);
    expect(olderStateLines([{ ...later, cluster: 'next' }, state], state)).toEqual([]);
  });

  it('takes nothing from after the time that was asked for', () => {
    const [sound, damaged, state] = [backup(5), backup(7), stateAt(2)];
    expect(chooseState([stateAt(8), state], { at: 6 })).toBe(state);
    expect(() => chooseState([state], { at: 1 })).toThrow('the oldest backup of the state');
    expect(taken(state, [sound, damaged], 6)).toBe(sound.id);
    expect(taken(state, [sound, damaged], 4)).toBeUndefined();
  });

  it('of a recovered cluster finds what only its original has saved, and the list names that original', () => {
    const [sound, first] = [backup(1), stateAt(2)];
    const origin = { cluster: 'ours', backup: first.id, atMs: 9, untilMs: 3 };
    const second = stateAt(10, { cluster: 'next', origin });
    expect(taken(second, [sound, first, backup(4)])).toBe(sound.id);
    expect(() => chooseState([second, first], {})).toThrow(/cluster next.*recovered on 1970.* of the cluster ours\n/);
    expect(chooseState([second, first], { cluster: 'ours' })).toBe(first);
  });

  const both = new Map([...ids, ['wiki/log', 'l']]);
  const times = (state: Backup, others: readonly Backup[], rules = {}) => {
    const { backups, warnings } = chooseVolumes({ backups: newestFirst([state, ...others]), state }, both, rules);
    return [...[...backups.values()].map(({ atMs }) => atMs), ...warnings];
  };

  it('does not go back to the last backup of an unused volume, also in a removed app', () => {
    const all = [backup(0), log(0), backup(hour)];
    const volumes = { data: 'web1', log: 'web1' };
    expect(times(stateAt(hour), all, setRulesOf(wiki({}, { volumes }), hour))).toEqual([hour, 0]);
    const removed = setRulesOf(wiki({}, { volumes, release: undefined, removed: true }), hour);
    expect(times(stateAt(hour), all, removed)).toEqual([hour, 0, expect.stringContaining('not from one moment')]);
  });

  it('gives a late first backup only to its own volume, and says so', () => {
    const all = [backup(0), backup(hour + day), log(hour + day), stateAt(2 * day)];
    expect(times(stateAt(hour), all)).toEqual([
      ...[0, hour + day],
      expect.stringMatching(/^wiki.log has no backup from the time of the state.* later/),
      expect.stringContaining('not from one moment'),
    ]);
  });

  it.each(['state', 'data'] as const)('accepts the same relative time again in the step %s', (step) => {
    const begun = { backup: 'abcdef12', step, untilMs: 5, atText: '2h ago' };
    expect(wishesOf(begun, { at: 6, atText: '2h ago' })).toMatchObject({ at: 5, atText: '2h ago' });
  });

  it('keeps its time and stays a drill when it is repeated', () => {
    const begun = { backup: 'abcdef12', step: 'data', untilMs: 5, isDrill: true } as const;
    expect(wishesOf(begun, {})).toEqual({ backup: 'abcdef12', at: 5, drill: true });
    expect(() => wishesOf(begun, { at: 6 })).toThrow('omit --at');
    expect(() => wishesOf({ ...begun, isDrill: false }, { drill: true })).toThrow('cannot become a drill');
  });
});

describe('a restore', () => {
  const choose = (all: readonly Backup[], wishes = {}) => {
    const views = newestFirst(all).map(viewOf);
    const { backups, warnings } = chooseBackups(views, ['wiki/data', 'wiki/log'], { cluster: 'ours', ...wishes });
    return [...[...backups.values()].map(({ atMs }) => atMs), ...warnings];
  };

  it('takes the newest complete set, or that of the named backup or time', () => {
    const all = [backup(1), log(1), backup(2), log(2), backup(3)];
    expect(choose(all)).toEqual([2, 2, expect.stringContaining(`wiki/data has the backup ${all[4]?.id}`)]);
    expect(choose(all, { at: 1 })).toEqual([1, 1]);
    expect(choose(all, { backup: all[1]?.id })).toEqual([1, 1]);
    expect(() => choose(all, { backup: all[4]?.id })).toThrow('wiki/log has no backup from the moment');
  });

  it('does not take the first backups of a volume that was created again for those of the removed one', () => {
    const [removed, first, later] = [backup(0), backup(day, { id: 'new' }), backup(3 * day, { id: 'new' })];
    const taken = (all: readonly Backup[], wishes = {}) =>
      chooseBackups(all.map(viewOf), ['wiki/data'], { cluster: 'ours', everyMs: day, ...wishes }).backups.get(
        'wiki/data',
      )?.id;
    expect(() => taken([first, removed])).toThrow(
      `add --backup ${removed.id}. To take the newest, add --backup ${first.id}`,
    );
    const logged = [viewOf(first), { ...viewOf(removed), logUntilMs: hour }];
    expect(() => chooseBackups(logged, ['wiki/data'], { cluster: 'ours' })).toThrow(`--backup ${removed.id} --at now.`);
    expect([taken([first, removed], { at: 1 }), taken([later, first, removed])]).toEqual([removed.id, later.id]);
  });

  it('goes back by about one period for a set, and no further', () => {
    const all = [backup(0), log(0), backup(day)];
    expect(choose(all, { everyMs: day })).toEqual([0, 0, expect.stringContaining('newer')]);
    expect(choose(all, { everyMs: hour })).toEqual([day, 0, expect.stringContaining('not from one moment')]);
  });

  it('of a removed app takes the volumes of its last run', () => {
    const views = [backup(day), backup(0), log(0)].map(viewOf);
    const kept = ['wiki/data', 'wiki/log', 'wiki/cache'];
    expect(lastSaved(views, kept, { cluster: 'ours' })).toEqual(['wiki/data']);
    expect(lastSaved(views, kept, { cluster: 'ours', at: 1 })).toEqual(['wiki/data', 'wiki/log']);
  });

  it('announces a mix of moments', () => {
    expect(choose([backup(0), log(minute)])[2]).toMatch(/not from one moment.*no recent common backup.*1 min apart/);
    expect(choose([backup(0), { ...log(minute), host: 'web2' }])[2]).toContain('different hosts');
  });

  it('names the backup of another cluster', () => {
    const other = backup(1, { cluster: 'lost' });
    expect(() => choose([other])).toThrow(`--backup ${other.id}`);
  });
});

describe('the catalog', () => {
  it('does not accept a receipt with an impossible time', () => {
    const listed = [{ id: 'forged', time: '', tags: receiptTags(backup(1e300)) }];
    expect(readCatalog(JSON.stringify(listed))).toMatchObject({ backups: [], unreadable: 1 });
  });

  it('has only the receipts that are complete', () => {
    const { id, ...receipt } = backup(start);
    const tags = receiptTags(receipt);
    const time = '2026-01-05T00:00:00.123456789Z';
    const listed = [
      { id, time, tags: tags.toReversed() },
      { id: 'other', time, tags: tags.slice(0, -1) },
      { id: 'foreign', time },
    ];
    expect(readCatalog(JSON.stringify(listed))).toEqual({
      backups: [{ id, ...receipt }],
      data: [],
      logs: [],
      unreadable: 1,
    });
  });

  it('prefers the current holder to a former one that has written later', () => {
    const current = backup(1, { generation: 2 });
    expect(newestOf([backup(3, { cluster: 'lost' }), backup(2), current], 'ours', 'wiki/data')).toBe(current);
  });

  it('leaves the choice between clusters to the operator', () => {
    const [empty, lost] = [backup(2, { subject: 'state' }), backup(1, { subject: 'state', cluster: 'lost' })];
    expect(() => chooseState([empty, lost], {})).toThrow(new RegExp(`--backup ID.*${empty.id}.*${lost.id}`, 's'));
    expect(chooseState([empty, lost], { backup: lost.id })).toBe(lost);
    expect(chooseState([backup(3), lost], {})).toBe(lost);
  });
});

function wiki(identity: object = {}, more: object = {}): AppState {
  return {
    ...{ name: 'wiki', release: 1, updates: [], volumes: { data: 'web2', cache: 'web2', unused: 'web1' } },
    instances: { 'db-r1-0': { process: 'db', release: 1 } },
    identities: { data: { id: 'v', generation: 1, since: start, host: 'web2', host_id: 'two', ...identity } },
    specs: {
      r1: {
        processes: { db: { volumes: ['data', 'cache'], stopWithinMs: minute } },
        jobs: { dump: { volumes: ['data'] } },
        storage: { cache: { backup: false } },
      },
    },
    ...more,
  } as unknown as AppState;
}

describe('the tasks', () => {
  const target = { repository: '/mnt/b', repositoryId: 'r', cluster: 'ours', sealed: 'v2:', sinceMs: start };
  function plan(
    nowMs: number,
    results: Record<string, Result> = {},
    more: Partial<Shared> = {},
    app = wiki(),
    hasRoom = false,
  ) {
    const shared = { target, policy: usualPolicy, requests: {}, results: new Map(Object.entries(results)), ...more };
    const state: AppsState = { apps: { wiki: app }, hosts: {}, serial: 0 };
    return Object.fromEntries(planTasks(shared, state, nowMs, () => hasRoom).map((task) => [task.name, task]));
  }
  const due = (tasks: Record<string, Task>) => Object.keys(tasks).filter((name) => tasks[name]?.isDue);
  const done = (atMs: number, names = ['wiki/data', 'state', 'verify', 'prune']): Record<string, Result> =>
    Object.fromEntries(names.map((name) => [name, { ...plan(atMs)[name]!.stamp, last: { atMs, bytes: 1 } }]));
  it('saves a volume and the state soon after they have come from another site', () => {
    const paired = (epoch: number) => ({ ...wiki(), standby: { role: 'active', epoch } as never });
    const results = Object.entries(plan(start, {}, {}, paired(0))).map(([name, { stamp }]) => [
      name,
      { ...stamp, last: { atMs: start, bytes: 1 } },
    ]);
    const dueIn = (epoch: number) => due(plan(start + 60_000, Object.fromEntries(results), {}, paired(epoch)));
    expect([dueIn(0), dueIn(2)]).toEqual([[], ['wiki/data', 'state']]);
  });

  const failed = (more: object = {}) => ({
    ...done(start),
    'wiki/data': { series: 'ours v', failure: { atMs: start, text: 'on web2: no room', ...more } },
  });
  const problems = (nowMs: number, tasks: Record<string, Task>) =>
    backupFindings({ backups: { tasks }, nowMs }).map(({ kind, message }) => `${kind}: ${message}`);

  it('do not exist while backups are off', () => {
    expect(plan(start, {}, { target: null })).toEqual({});
    expect(plan(start, {}, { target: { ...target, sealed: null } })).toEqual({});
  });

  it('do not exist in a drill, and leave an append-only repository unpruned', () => {
    const drill = { cluster: 'ours', backup: 'b', atMs: start };
    expect(plan(start, {}, { drill })).toEqual({});
    expect(backupFindings({ backups: { tasks: {}, drill }, nowMs: start })).toMatchObject([{ kind: 'drill' }]);
    expect(plan(start, {}, { target: { ...target, isAppendOnly: true } })).not.toHaveProperty('prune');
  });

  it('mark the volumes of a stage that expires', () => {
    expect(plan(start, {}, {}, wiki({}, { expiry: { at: 1, afterMs: 1 } }))['wiki/data']?.expires).toBe(true);
  });

  it('protect a volume without a copy, unless the first one fails', () => {
    const notes = (more: object, copies: readonly object[] = []) =>
      unprotectedNotes('wiki', [{ name: 'data', host: 'web2', copies } as unknown as StorageView], {
        ...{ repository: '/mnt/b', tasks: plan(start), excluded: [] },
        ...more,
      }).join();
    expect(notes({})).toBe('');
    expect(notes({ repository: null }, [{ state: 'new' }])).toBe('');
    expect(notes({ repository: null }, [{ state: 'lost' }])).toMatch(
      /no backup, and its copy is out of reach.*backups setup/,
    );
    expect(notes({ excluded: ['wiki/data'] })).toContain('backup: false');
    expect(notes({ tasks: plan(start, failed()) })).toContain('backups status');
  });

  it('begin with the used volumes and the state, and then test and prune', () => {
    expect(due(plan(start))).toEqual(['wiki/data', 'state']);
    expect(due(plan(start, done(start, ['state'])))).toEqual(['wiki/data']);
    expect(due(plan(start, done(start, ['state', 'wiki/data'])))).toEqual(['verify', 'prune']);
  });

  it('belong to the holder, or else to the leader', () => {
    const own = (id: string, isLeader: boolean) =>
      Object.values(plan(start)).flatMap((task) =>
        isTaskOf(task, { id, hostname: 'web2', isLeader }) ? task.name : [],
      );
    expect(own('two', false)).toEqual(['wiki/data']);
    expect(own('reinstalled', true)).toEqual(['state', 'verify', 'prune']);
  });

  it('run once in each period, on request, and after a clock was wrong', () => {
    expect(due(plan(start + 6 * hour - 1, done(start + hour)))).toEqual([]);
    expect(due(plan(start + 6 * hour, done(start + hour)))).toEqual(['wiki/data', 'state']);
    expect(due(plan(start, done(start), { requests: { verify: 'x' } }))).toEqual(['verify']);
    expect(due(plan(start, done(start + 400 * day)))).toEqual(['wiki/data', 'state']);
  });

  it('save the state soon after a deployment, and a new volume of the same name at once', () => {
    const app = wiki({}, { release: 2, specs: { r2: wiki().specs.r1 } });
    expect(due(plan(start + minute, done(start), {}, app))).toEqual(['state']);
    expect(due(plan(start, done(start), {}, wiki({ id: 'new' })))).toEqual(['wiki/data']);
  });

  it('repeat a test restore soon whose container was ended', () => {
    const last = {
      atMs: start,
      bytes: 1,
      databases: { 'wiki/data': { skipped: 'it was ended', repeats: true as const } },
    };
    const results = { ...done(start), verify: { ...done(start).verify!, last } };
    expect([1, 5].map((count) => due(plan(start + count * minute, results)))).toEqual([[], ['verify']]);
  });

  it('repeat a test restore once if only its start with the log was ended', () => {
    const ended = { outcome: 'skipped', text: 'it was ended', isPassing: true } as const;
    const tried = combined({ outcome: 'started', text: '1 table' }, ended)!;
    const first = recordOf(tried, undefined, start);
    expect([first.repeats, recordOf(tried, first, start).repeats]).toEqual([true, undefined]);
  });

  it('say with which others they take turns', () => {
    const tasks = Object.entries(plan(start, done(start, ['state', 'wiki/data'])));
    expect(dueText('verify', tasks, start)).toBe('running, or waiting for pruning');
  });

  it('are repeated after a failure, but do not stop programs again and again', () => {
    expect(due(plan(start + minute, failed()))).toEqual([]);
    expect(due(plan(start + minute, failed({ isWaiting: true })))).toEqual(['wiki/data']);
    expect(due(plan(start + 5 * minute, failed()))).toEqual(['wiki/data']);
    expect(due(plan(start + 5 * hour, failed({ hasStopped: true })))).toEqual([]);
  });

  it('are repeated early only if a disk that was full has room again', () => {
    const dueWith = (failure: object, hasRoom: boolean, afterMs = minute) =>
      due(plan(start + afterMs, failed(failure), {}, wiki(), hasRoom));
    expect(dueWith({ lackedRoom: true }, true)).toEqual(['wiki/data']);
    expect(dueWith({ lackedRoom: true }, false)).toEqual([]);
    expect(dueWith({ lackedRoom: true }, false, 5 * minute)).toEqual(['wiki/data']);
    expect(dueWith({ lackedRoom: true, hasStopped: true }, true)).toEqual([]);
    expect(dueWith({}, true)).toEqual([]);
  });

  it.each([
    [{}, 'The attempt is repeated every few minutes. Correct'],
    [
      { lackedRoom: true },
      'was nearly full. The attempt is repeated every few minutes, and as soon as the disk has room.',
    ],
    [{ hasStopped: true }, 'The backup stops programs, so it is repeated only after a whole period.'],
    [
      { lackedRoom: true, hasStopped: true },
      'was nearly full. The backup stops programs, so it is repeated only after',
    ],
  ] as const)('say when the failure %j is repeated', (failure, sentences) => {
    const [finding] = backupFindings({ backups: { tasks: plan(start, failed(failure)) }, nowMs: start });
    expect(JSON.stringify(finding)).toContain(sentences);
  });

  it('are problems if they fail or are overdue', () => {
    expect(problems(start, plan(start, failed()))).toEqual([
      'backup-failed: The backup of the volume wiki/data has failed on web2: no room',
    ]);
    expect(problems(start, plan(start, failed({ isWaiting: true })))).toEqual([]);
    expect(problems(start + 9 * hour, plan(start + 9 * hour, done(start)))).toEqual([]);
    const late = start + 10 * hour;
    const lost = plan(late, { ...done(late), ...done(start, ['wiki/data']) }, {}, wiki({ away: true }));
    expect(due(lost)).toEqual([]);
    expect(problems(late, lost)).toEqual([
      'backup-overdue: The backup of the volume wiki/data is overdue: its host is lost',
    ]);
  });
});

describe('the settings', () => {
  it.each([
    ['sftp:ada@nas:/srv/b', { kind: 'sftp', user: 'ada', host: 'nas', port: '22' }],
    ['sftp://ada@[fd00::1]:23//srv/b', { kind: 'sftp', user: 'ada', host: 'fd00::1', port: '23' }],
    ['s3:s3.example.com/bucket/folder', { kind: 's3' }],
  ])('accept %s', (repository, location) => expect(locationOf(repository)).toEqual(location));

  it.each([
    ['rclone:remote:x', 'expected a repository'],
    ['backups', 'expected a repository'],
    ['sftp:ada@-oProxyCommand=x:/b', 'expected a repository'],
    ['rest:https://ada:hunter2@nas/b', 'must not contain credentials'],
    ['s3:https://s3.example.com/bucket', 'S3 needs keys'],
    ['sftp:ada@nas:/b', '--ssh-key'],
  ])('refuse %s', (repository, text) => expect(() => checkedAccess({ repository, password: 'x' })).toThrow(text));

  it.each([
    ['restic 0.14.0 compiled with go1.19.8 on linux/amd64', null],
    ['restic 1.0.0-dev (compiled manually)', null],
    ['restic 0.9.6 compiled with go1.12', expect.stringContaining('has version 0.9.6, and backups need 0.14')],
    ['rustic 0.9.5', expect.stringContaining('does not report a version')],
  ])('judge the program "%s"', (output, problem) => expect(versionProblem('restic', output)).toEqual(problem));

  it('always keep a backup', () => {
    expect(() => parse(backupsContract['POST /v1/cluster-backups/policy'].body, { keepLast: 0 })).toThrow(
      'keepLast: expected a whole number from 1',
    );
  });
});

// The context of a leader without apps. `report` receives the results, and `stored` holds the records by their kind.
function leaderWith(report: (changes: Record<string, unknown>) => unknown, others: object, stored = new Map()) {
  const target = { repository: '/repository', repositoryId: 'r', cluster: 'ours', sealed: 'sealed', sinceMs: 0 };
  stored.set('backups', new Map([['target', target]]));
  const usual = {
    records: { all: (kind: string) => stored.get(kind) ?? new Map(), get: () => null, report },
    peers: { self: { id: 'a', hostname: 'a' }, members: () => [], leadership: () => ({ role: 'leader' }) },
    ...{ state: () => null, settings: () => null, lacksSchedule: () => false, isConfirmed: () => true },
    ...{ signal: new AbortController().signal, log: () => {} },
  };
  return Object.defineProperties(usual, Object.getOwnPropertyDescriptors(others)) as never;
}

it('a leader that has lost its schedule does not back up its state', async () => {
  async function attempts(lacksSchedule: boolean, isConfirmed = true): Promise<readonly string[]> {
    const results: string[] = [];
    const context = leaderWith((changes) => results.push(...Object.keys(changes)), {
      lacksSchedule: () => lacksSchedule,
      isConfirmed: () => isConfirmed,
    });
    expect(backupsView(context, 0).tasks.state?.obstacle).toEqual(
      lacksSchedule
        ? expect.stringContaining('no schedule')
        : isConfirmed
          ? null
          : expect.stringContaining('scheduler'),
    );
    await runNext(context, new Comparisons());
    return results;
  }
  expect([await attempts(true), await attempts(false)]).toEqual([[], ['backup-result/state']]);
  expect(await attempts(false, false)).toEqual([]);
});

it('a backup whose folder cannot be read reports that failure', async () => {
  const state = mkdtempSync(join(tmpdir(), 'backup-state-'));
  onTestFinished(() => rmSync(state, { recursive: true }));
  symlinkSync('backups', join(state, 'backups'));
  const report = vi.fn();
  await runNext(leaderWith(report, { settings: () => ({ state }) }), new Comparisons());
  expect(report.mock.calls[0]?.[0]['backup-result/state'].failure.text).toMatch(/^on a: /);
});

describe('a backup that fills the disk by itself', () => {
  // Returns the subjects whose attempts have failed in 4 minutes. The usual pause after a failure is longer.
  async function failuresWith(apps: AppsState['apps'] | null, before: Record<string, object> = {}) {
    const roomy = mkdtempSync(join(tmpdir(), 'backup-state-'));
    onTestFinished(() => rmSync(roomy, { recursive: true }));
    vi.useFakeTimers({ toFake: ['Date'], now: start + minute });
    onTestFinished(() => void vi.useRealTimers());
    const results = new Map(Object.entries(before));
    const failures: string[] = [];
    let state = roomy;
    function report(changes: Record<string, unknown>) {
      for (const [key, result] of Object.entries(changes)) {
        failures.push(key.replace('backup-result/', ''));
        results.set(failures.at(-1)!, result as object);
      }
    }
    const host = {
      settings: () => ({ state }),
      ...(apps && {
        state: () => ({ apps, hosts: {}, serial: 0 }),
        peers: { self: { id: 'two', hostname: 'web2' }, leadership: () => ({ role: 'follower' }) },
      }),
      // Each attempt opens this file. /proc has no free space.
      get secretsKeyFile() {
        state = '/proc';
        return join(roomy, 'missing');
      },
    };
    const context = leaderWith(report, host, new Map([['backup-result', results]]));
    for (let ms = 0; ms < 4 * minute; ms += 30_000) {
      state = roomy;
      await runNext(context, { run: async () => [] } as never);
      vi.advanceTimersByTime(30_000);
    }
    return failures;
  }
  const failed = (more = {}) => ({ series: 'ours v', failure: { atMs: start, text: 'on web2: no room', ...more } });

  it('is repeated early only once', async () => {
    expect(await failuresWith(null)).toEqual(['state', 'state']);
  });

  it('is not repeated early again for another volume of its app', async () => {
    const { specs, identities } = wiki();
    const app = wiki(
      {},
      { specs: { r1: { ...specs.r1, storage: {} } }, identities: { ...identities, cache: identities!.data } },
    );
    const before = { 'wiki:data': failed({ lackedRoom: true }), 'wiki:cache': failed() };
    expect((await failuresWith({ wiki: app }, before)).sort()).toEqual(['wiki:cache', 'wiki:data']);
  });

  it('is repeated early although another app has its early attempt', async () => {
    const apps = { wiki: wiki(), shop: wiki({}, { name: 'shop' }) };
    const before = { 'wiki:data': failed({ lackedRoom: true }) };
    expect(await failuresWith(apps, before)).toEqual(['shop:data', 'wiki:data', 'shop:data']);
  });
});

it('backups wait for a failing scheduler only for 3 minutes with a leader', () => {
  const facts = { isCurrent: false, hasLeader: false, nowMs: 0 };
  const isConfirmed = confirmation(() => facts);
  const at = (minutes: number, hasLeader: boolean) =>
    Object.assign(facts, { nowMs: minutes * minute, hasLeader }) && isConfirmed();
  expect([at(0, false), at(9, false), at(10, true), at(12, true), at(13, true)]).toEqual([
    false,
    false,
    false,
    false,
    true,
  ]);
  expect(confirmation(() => ({ ...facts, isCurrent: true }))()).toBe(true);
});

it('the first series of a recovered cluster has its origin, also if it begins later', () => {
  const origin = { cluster: 'lost', backup: '0000000a', atMs: 1 };
  const before = { repository: '/r', repositoryId: 'r', cluster: 'lost', sealed: null, sinceMs: 0, origin };
  expect(originOfNewSeries({ ...before, isInherited: true }, { sealed: '' })).toBe(origin);
  expect(originOfNewSeries(before, { sealed: '' })).toBeUndefined();
});

describe('a backup that waits for a decision', () => {
  const left = [{ id: '0000000a', atMs: start, serial: 5, volume: 'v', generation: 1 }];
  /** The volume wiki/data is on a host without a pool. The backup was made under the name `former`. */
  function holder(former: string, identity: object = {}) {
    const folder = mkdtempSync(join(tmpdir(), 'stellwerk-backups-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const values: Record<string, unknown> = {
      'backups/target': { repository: '/r', repositoryId: 'r', cluster: 'ours', sealed: 'v2:', sinceMs: start },
      [`backup-ancestry/wiki:${former}`]: { cluster: 'ours', serial: 5, left },
    };
    const all = (kind: string) =>
      new Map(
        Object.entries(values).flatMap(([key, value]) =>
          key.startsWith(`${kind}/`) ? [[key.slice(kind.length + 1), value] as const] : [],
        ),
      );
    const state = { apps: { wiki: wiki(identity) }, hosts: {}, serial: 0 };
    const lines: string[] = [];
    const context = {
      records: {
        all,
        get: () => null,
        isComplete: () => true,
        set: async (news: object) => Object.assign(values, news),
      },
      ...{
        state: () => state,
        settings: () => ({ state: folder }),
        lacksSchedule: () => false,
        isConfirmed: () => true,
      },
      ...{ peers: { self: { hostname: 'web2' } }, keeper: { list: async () => ({ volumes: {} }) } },
      ...{ signal: new AbortController().signal, log: (line: string) => lines.push(line) },
    } as never;
    const shared = () => readShared({ all } as never);
    const task = () => planTasks(shared(), state, start).find(({ name }) => name === 'wiki/data') as Task;
    const marked = () => [...(shared().ancestries?.values() ?? [])].flatMap((each) => each.left);
    return { context, task, marked, lines };
  }

  it.each(['data', 'former'])('under the name %s is settled by a restore that uses its snapshot up', async (name) => {
    const { context, task, marked } = holder(name, { generation: 2 });
    await numberBackup(context, task(), []);
    expect(task().left).toEqual(left);
    noteFetched(context, 'wiki/data', 'backup-0000000a01234567');
    await numberBackup(context, task(), []);
    expect(marked()).toEqual([]);
  });

  it('is accepted under the new name of its volume', async () => {
    const { context, marked } = holder('former');
    const accept = backupRoutes(context).find(({ path }) => path.endsWith('/accept'));
    expect(await accept?.handle({ body: { subject: 'wiki/data' } } as never)).toMatchObject({ status: 200 });
    expect(marked()).toEqual([]);
  });

  it('does not concern a new volume of the same name', async () => {
    const { context, task, marked } = holder('data', { id: 'w' });
    expect(task().left).toBeUndefined();
    expect([await numberBackup(context, task(), []), marked()]).toEqual([{ serial: 6 }, []]);
  });

  it('is not compared for ever if the repository cannot be opened', async () => {
    const { context, task, lines } = holder('data');
    const [comparisons, now] = [new Comparisons(), vi.spyOn(performance, 'now')];
    onTestFinished(() => now.mockRestore());
    for (let minutes = 0; minutes < 9; minutes++) {
      now.mockReturnValue(minutes * minute);
      await comparisons.run(context, [task()]);
    }
    expect(lines).toHaveLength(5);
    expect(lines.at(-1)).toMatch(/wiki\/data is not compared.*next backup tries again/);
  });
});

describe('after a reset to an earlier disk', () => {
  const numbered = (serial: number, more: Partial<Backup> = {}, generation = 1): Backup => ({
    ...backup(start + serial * day, { generation }),
    serial,
    ...more,
  });
  const known = (serial: number, left: readonly LeftBackup[] = []) => ({ cluster: 'ours', serial, left });
  const holding = { host: 'web1', id: 'v', generation: 1, serial: 5, descends: undefined, snapshots: [] };
  const leftOf = ({ id, atMs, serial = 0 }: Backup) => ({ id, atMs, serial });
  const last = numbered(5);

  it.each([
    ['the last backup is known', 5, {}, false],
    ['a crash has followed the number', 6, { serial: 6 }, false],
    ['the volume has moved', 5, { host: 'web2', generation: 2, serial: 0 }, false],
    ['a new host of the same name has a new volume', 5, { id: 'w', serial: 0 }, false],
    ['it was restored', 5, { generation: 2 }, false],
    ['only the disk without the pool was reset', 3, { serial: 3, descends: true }, false],
    ['the cluster was reset', 3, { serial: 3 }, true],
    ['the cluster was reset to another generation', 3, { generation: 2 }, true],
    ['the host of a plain volume was reset', 5, { serial: 3 }, true],
    ['only the pool was reset', 5, { descends: false }, true],
  ])('judges the last backup if %s', (_, serial, more, isLeft) => {
    const next = nextAncestry(known(serial), last, { ...holding, ...more });
    expect([next.serial, next.left.map(({ id }) => id)]).toEqual([Math.max(serial, 5), isLeft ? [last.id] : []]);
  });

  it('ignores the backups of version 0.4.0', () => {
    expect(lastNumbered([backup(9 * day), last])).toBe(last);
    expect(nextAncestry(known(0), lastNumbered([backup(1)]))).toEqual(known(0));
  });

  it('remembers the backup through later ones and a second reset, until it is restored', () => {
    const { left } = nextAncestry(known(3), last, holding);
    const later = numbered(6, { left });
    const moved = { ...holding, serial: 6, generation: 2 };
    const snapshots = [`backup-${last.id}01234567`];
    expect(nextAncestry(known(6, left), later, moved).left).toEqual(left);
    expect(nextAncestry(known(6, left), later, { ...moved, generation: 1, snapshots }).left).toEqual(left);
    expect(nextAncestry(known(6, left), later, { ...moved, snapshots }).left).toEqual([]);
    expect(nextAncestry(known(3), later).left.map(({ id }) => id)).toEqual([last.id, later.id]);
  });

  it('prunes nothing of an undecided volume, and nothing at all for an undecided state', () => {
    const left = [leftOf(last)];
    const all = [numbered(7, { left }), numbered(6, { left }), last];
    const expired = (list: readonly Backup[], subject: string, ancestry: Ancestry) =>
      expiredBackups(
        list,
        'ours',
        onlyLast,
        new Set(),
        undecidedSubjects(list, 'ours', new Map([[subject, ancestry]])),
      );
    expect(expired(all, 'wiki/data', known(7, left))).toEqual([]);
    expect(expired(all, 'wiki/data', known(3))).toEqual([]);
    expect(expired(all, 'wiki/data', known(7))).toEqual(all.slice(1));
    const stage: Backup = { ...backup(1), expires: true };
    expect(expired([stateAt(2, { serial: 5 }), stage], 'state', known(3))).toEqual([]);
    expect(expired([stateAt(2, { serial: 5 }), stage], 'state', known(5))).toEqual([stage]);
    expect(expiredDespiteForgery(all, { ...onlyLast, keepWithinMs: 1 }, start + 99 * day)).toEqual([all[1]]);
  });

  it('takes the new backups of an earlier generation, but not those of a former holder', () => {
    const [before, after] = [numbered(5, {}, 3), numbered(6)];
    expect(newestOf([after, before], 'ours', 'wiki/data')).toBe(after);
    expect(newestOf([backup(start + 7 * day), before], 'ours', 'wiki/data')).toBe(before);
  });

  it('restores and recovers no old data silently', () => {
    const later = numbered(6, { left: [leftOf(last)] });
    const views = [viewOf(later), { ...viewOf(last), isLeft: true as const }];
    const restored = (more: object) => chooseBackups(views, ['wiki/data'], { cluster: 'ours', ...more }).backups;
    expect(() => restored({})).toThrow(`add --backup ${last.id}. To take the newest, add --backup ${later.id}`);
    expect(restored({ at: last.atMs }).get('wiki/data')?.id).toBe(last.id);

    const before = stateAt(last.atMs, { serial: 5 });
    const after = stateAt(later.atMs, { serial: 6, left: [leftOf(before)] });
    const backups = [after, later, before, last];
    expect(() => chooseState(backups, {})).toThrow(`add --backup ${before.id}`);
    expect(olderStateLines(backups, chooseState(backups, { backup: after.id }))[0]).toContain('was reset');
    const ids = new Map([['wiki/data', 'v']]);
    expect(chooseVolumes({ backups, state: before }, ids).backups.get('wiki/data')?.id).toBe(last.id);
    expect(chooseVolumes({ backups, state: after }, ids).warnings.join()).toContain(`--backup ${last.id}`);
    const unmarked = [after, backup(later.atMs), before, last];
    expect(chooseVolumes({ backups: unmarked, state: before }, ids).backups.get('wiki/data')?.id).toBe(last.id);
    const accepted = stateAt(later.atMs + 1, { serial: 7 });
    expect(chooseState([accepted, ...backups], {})).toBe(accepted);
  });
});

it('knows a key of restic by the ids of all its versions', () => {
  const [short, long] = ['0123abcd', '0123abcd'.padEnd(64, 'e')];
  expect([isSameKey(short, long), isSameKey(long, short), isSameKey('0123abce', long)]).toEqual([true, true, false]);
});
