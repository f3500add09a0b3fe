import { describe, expect, it } from 'vitest';
import type { JsonObject } from '../../src/base/json.ts';
import {
  comparableSchedule,
  isConverted,
  presentAppsState,
  presentSchedulerInput,
  stateKey,
} from '../../src/formats/apps-state.ts';
import { NewerFormat } from '../../src/formats/table.ts';

const spec = {
  format: 1,
  routes: [{ process: 'web' }, { process: 'fixed' }, { process: 'db' }],
  processes: {
    web: { volumes: [] },
    fixed: { instances: 1, volumes: [] },
    db: { volumes: ['data'] },
    worker: { volumes: [] },
  },
};

function stateWith(app: JsonObject, hosts: JsonObject = { h1: { id: 'one' }, h2: { id: 'two' } }): JsonObject {
  return { serial: 1, hosts, apps: { shop: { name: 'shop', changed: 255, volumes: {}, specs: { r1: spec }, ...app } } };
}

function converted(app: JsonObject, hosts?: JsonObject): JsonObject {
  const present = presentAppsState(stateWith(app, hosts));
  expect(presentAppsState(structuredClone(present)), 'a second conversion').toEqual(present);
  return (present.apps as { shop: JsonObject }).shop;
}

const scheduleOf = (state: JsonObject): JsonObject => ({ state: { [stateKey]: state } });

describe('a state of format 1', () => {
  it('keeps two instances only where they were the default, whatever it says about that', () => {
    expect(converted({ doubled: { worker: true } }).doubled).toEqual({ web: true });
    expect(converted({ doubled: { web: true } }, { h1: {} })).not.toHaveProperty('doubled');
    expect(converted({ removed: true })).not.toHaveProperty('doubled');
  });

  it('lets the host adopt a volume without an identity, or with that of another host', () => {
    const [kept, moved] = ['h1', 'h2'].map((host) => ({ id: 'known', generation: 4, since: 7, host }));
    const volumes = { data: 'h1', kept: 'h1', moved: 'h1' };
    const adopted = { host: 'h1', host_id: 'one', claim: 'adopt' };
    expect(converted({ volumes, identities: { kept: kept!, moved: moved! } }).identities).toEqual({
      data: { id: expect.stringMatching(/^ff-[\da-f]{8}$/), generation: 1, since: 255, ...adopted },
      kept,
      moved: { id: 'known', generation: 5, since: 7, ...adopted },
    });
    expect(converted({ volumes }).identities, 'on another host').toEqual(converted({ volumes }).identities);
  });

  it('passes the host name of an instance with a volume on', () => {
    const instances = { 'db-r1-3': { process: 'db', release: 1 }, 'web-r1-0': { process: 'web', release: 1 } };
    expect(converted({ instances }).hostname_stems).toEqual({ db: 'db-r1-3' });
    expect(converted({ instances, hostname_stems: { db: 'db' } }).hostname_stems).toEqual({ db: 'db' });
  });

  it('gets the last run of a job into its history', () => {
    const last = { start: 1, end: 2, ok: false, text: 'ended with code 1' };
    const cause = { code: 'crashed' };
    expect(converted({ jobs: { report: { last } } }).jobs).toEqual({
      report: { last: { ...last, cause }, history: [{ start: 1, end: 2, outcome: 'failed', text: last.text, cause }] },
    });
  });

  it.each([
    ['web on h1 has ended 3 times at its memory limit', { code: 'out-of-memory' }],
    ['web on h1 has ended 3 times with code 1', { code: 'crashed' }],
    ['web on h1 has ended 3 times with code 0', { code: 'exited' }],
    [
      'web on h1 is not ready after 60 s: it fails its check: GET /up does not answer within 5 s',
      { code: 'check-timeout', subject: '/up' },
    ],
    ['web: No host can take an instance (512 MiB):\n  h1   lost', { code: 'no-place' }],
    ['the app was removed', { code: 'cancelled' }],
    ['something else', { code: 'other' }],
  ])('gets a cause for the failure: %s', (text, cause) => {
    expect(converted({ updates: [{ failure: { text } }] }).updates).toEqual([{ failure: { text, cause } }]);
  });

  it('gets a cause for a move and a switch that have failed', () => {
    const identities = { data: { stayed: { text: 'h2 is lost' } } };
    expect(converted({ identities, standby: { stayed: { text: 'anna has cancelled the switch.' } } })).toMatchObject({
      identities: { data: { stayed: { cause: { code: 'host-lost' } } } },
      standby: { stayed: { cause: { code: 'cancelled' } } },
    });
  });

  it('keeps a stored cause, and gives none to a success', () => {
    const detached = [
      { outcome: 'done', text: 'ended with code 0' },
      { outcome: 'failed', text: 'was stopped', cause: { code: 'overdue' } },
    ];
    expect(converted({ detached }).detached).toEqual(detached);
  });

  it('gets the codes of obstacles, and of a pool that is not mounted', () => {
    const unplaced = {
      h1: 'lost',
      h2: 'drained: 2 GB free on /boot; 12 MiB free of 1.0 GiB',
      h3: 'label disk is unset, not ssd',
    };
    const data = { host: 'h1', obstacle: 'the pool of the volumes is not mounted: no such device' };
    expect(
      converted({ processes: { web: { unplaced } }, volumes: { data: 'h1' }, identities: { data } }),
    ).toMatchObject({
      processes: { web: { obstacles: { h1: ['lost'], h2: ['drained', 'memory'], h3: ['other'] } } },
      identities: { data: { unmounted: true } },
    });
  });

  it('lets an update that is under way pass no files on', () => {
    expect(converted({ updates: [{ outcome: 'running' }, { outcome: 'done' }] }).updates).toEqual([
      { outcome: 'running', blank: { web: true, fixed: true, db: true, worker: true } },
      { outcome: 'done' },
    ]);
  });

  it('has its releases converted', () => {
    const [note, occasion] = ['set WORD (web UI)', { code: 'browser' }];
    expect(converted({ specs: { r1: { ...spec, note } }, releases: [{ note }] })).toMatchObject({
      specs: { r1: { format: 1, occasion } },
      releases: [{ occasion }],
    });
  });

  it('is converted once, is not changed, and gets its number only from the scheduler', () => {
    const stored = stateWith({ volumes: { data: 'h1' } });
    const copy = structuredClone(stored);
    expect(presentAppsState(stored)).toBe(presentAppsState(stored));
    expect([stored, isConverted(scheduleOf(presentAppsState(stored)))]).toEqual([copy, false]);
  });

  it('may have any form, because any scheduler can write it', () => {
    const app = { specs: { r1: 7 }, volumes: [], instances: { a: null }, jobs: { a: 'b' }, updates: 3 };
    expect(presentAppsState({ apps: { a: 1, b: app } })).toEqual({ apps: { a: 1, b: { ...app, identities: {} } } });
  });

  it('compares with its replay without the number and the levels', () => {
    const replayed = { ...presentAppsState(stateWith({}, { h1: {} })), format: 2 };
    const recorded = stateWith({}, { h1: { level: 3 } });
    expect(comparableSchedule(scheduleOf(replayed))).toEqual(comparableSchedule(scheduleOf(recorded)));
  });
});

describe('the input of a scheduler', () => {
  it('stays the same object if nothing is to convert', () => {
    const parent = scheduleOf({ ...stateWith({}), format: 2 });
    const input = {
      parents: [parent, {}],
      runtime: { releases: { shop: { a: { release: { ...spec, format: 2 } } } } },
    };
    expect(presentSchedulerInput(input)).toBe(input);
    expect([isConverted(parent), isConverted({}), isConverted(undefined)]).toEqual([true, true, true]);
  });

  it('gets its files converted, apart from those of a newer format', () => {
    const note = 'set WORD (web UI)';
    const shop = { a: { release: { ...spec, note } }, b: { release: { format: 3, note } } };
    expect(presentSchedulerInput({ runtime: { releases: { shop } } })).toEqual({
      runtime: { releases: { shop: { ...shop, a: { release: { ...spec, note, occasion: { code: 'browser' } } } } } },
    });
  });

  it.each([
    ['state', { ...stateWith({}), format: 3 }],
    ['release in use', stateWith({ specs: { r1: { format: 3 } } })],
  ])('is refused with a %s of a newer format', (_, state) => {
    expect(() => presentSchedulerInput({ parents: [scheduleOf(state)] })).toThrow(NewerFormat);
  });
});
