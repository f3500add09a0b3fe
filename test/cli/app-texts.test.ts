import { describe, expect, it } from 'vitest';
import { movesFrom, openingText, restText, undrainedText, workOn } from '../../src/agent/drain/model/work.ts';
import { readProblems } from '../../src/agent/problems/model/problem.ts';
import type { MeasuredApp } from '../../src/apps/deployment/cluster/requests.ts';
import { instanceOf } from '../../src/apps/deployment/cluster/runs.ts';
import type { InstanceView, ProcessView } from '../../src/apps/model/api.ts';
import { unplacedLines } from '../../src/apps/model/process-notes.ts';
import { countsOf } from '../../src/cli/apps/arguments.ts';
import { appListLines } from '../../src/cli/apps/status-list.ts';
import { appLines, hasProblem, topLines } from '../../src/cli/apps/status-text.ts';

const mebibyte = 2 ** 20;
const now = new Date(2026, 0, 10, 12).getTime();
const night = new Date(2026, 0, 10, 2, 30).getTime();

function processOn(name: string, hosts: readonly string[], more: Partial<ProcessView> = {}): ProcessView {
  const instances = hosts.map(
    (host, index): InstanceView => ({
      name: `${name}.${index}`,
      container: `app@shop/${name}-r7-${index}.0`,
      host,
      release: 7,
      state: 'ready',
      detail: null,
      reason: '',
      port: 80,
      since: 0,
    }),
  );
  const needs = { memory: 512 * mebibyte, cpu: 0.1, volumes: [], door: null };
  return {
    name,
    wanted: hosts.length,
    ready: hosts.length,
    scaled: null,
    unplaced: null,
    instances,
    ...needs,
    ...more,
  };
}

const web = processOn('web', ['web2', 'web1', 'web2']);
const db = processOn('db', ['web2'], { volumes: [{ name: 'data', host: 'web2', bytes: 2150 * mebibyte }] });
const full: ProcessView = {
  ...web,
  wanted: 4,
  unplaced: { web2: 'drained: kernel update', web1: '210 MiB free of 3.5 GiB' },
  obstacles: { web2: ['drained'], web1: ['memory'] },
};
const shop: MeasuredApp = {
  name: 'shop',
  revision: 1,
  release: 7,
  since: now - 2 * 86_400_000,
  settled: true,
  removing: false,
  paused: null,
  urls: ['https://shop.test'],
  certificates: [{ domain: 'shop.test', source: 'acme', notAfter: new Date(2026, 2, 12).getTime(), problem: null }],
  processes: [db, web],
  jobs: [
    {
      name: 'backup',
      at: '30 2 * * *',
      running: false,
      next: night + 86_400_000,
      last: { start: night, end: night + 41_000, ok: true, text: '' },
    },
  ],
  runs: [],
  jobRuns: [],
  releases: [],
  updates: [],
  idleVolumes: [],
  storage: [],
  warnings: [],
  hints: [],
  usage: {
    times: [now],
    missing: ['web3'],
    processes: {
      web: {
        requestsPerSecond: [31],
        errorsPerSecond: [0.31],
        meanMs: [12],
        memoryBytes: 300 * mebibyte,
        cores: 0.25,
        peakMemoryBytes: null,
      },
    },
  },
};

describe('the status of an app', () => {
  it('has a line for each process and job', () => {
    expect(appLines(shop, now)).toEqual([
      'shop r7, since 2 days   https://shop.test   certificate until 2026-03-12',
      '  db       1 of 1   web2, volume data 2.1 GiB',
      '  web      3 of 3   web1 1, web2 2              31 requests/s, 1.0 % errors, 12 ms',
      '  backup   last 02:30, 41 s, done   next 2026-01-11 02:30',
    ]);
  });

  it.each([{ stopped: { by: 'ada', since: now } }, { paused: { message: '', by: 'ada', since: now } }])(
    'shows no share of errors while visitors get status 503: %j',
    (state) => {
      const app = { ...shop, ...state } as MeasuredApp;
      expect([...appLines(app, now), ...topLines([app]), ...appListLines([app], now, [])].join()).not.toContain('%');
    },
  );

  it('does not blame the room if every host has another reason', () => {
    const unplaced = { web1: 'its agent is down', web2: 'the volume "data" is on web1' };
    const obstacles = { web1: ['lost'], web2: ['volume'] } as const;
    expect(unplacedLines('shop', { ...full, unplaced, obstacles }, 3, null)[0]).toBe(
      'shop/web: 3 of 4. No host can take one more:',
    );
  });

  it('gives the reason of each host, and suggests less memory only if that would help', () => {
    expect(unplacedLines('shop', full, 3, 181 * mebibyte)).toEqual([
      'shop/web: 3 of 4. No host has room for one more (512 MiB, 0.1 cores):',
      '  web1   210 MiB free of 3.5 GiB',
      '  web2   drained: kernel update',
      '  web has not used more than 181 MiB in the last hour: memory: 256Mi would do.',
    ]);
    expect(unplacedLines('shop', full, 3, 250 * mebibyte)).toHaveLength(3);
    const lost: ProcessView = { ...full, unplaced: { web1: 'lost' }, obstacles: { web1: ['lost'] } };
    expect(unplacedLines('shop', lost, 3, mebibyte)).toHaveLength(2);
  });

  it('does not blame the room of the hosts for a volume that cannot be used', () => {
    const reason = 'the volume "data" is now called "store": deploy with that name';
    const unplaced = { web1: reason, web2: reason };
    const obstacles = { web1: ['volume'], web2: ['volume'] } as const;
    expect(unplacedLines('shop', { ...full, unplaced, obstacles }, 3, mebibyte)).toEqual([
      `shop/web: 3 of 4, because ${reason}.`,
    ]);
  });

  it('is a problem if an instance has no place, but not while one starts', () => {
    const starting = { ...shop, settled: false, processes: [{ ...web, wanted: 4 }] };
    expect([shop, starting, { ...shop, processes: [full] }].map(hasProblem)).toEqual([false, false, true]);
  });
});

describe('the status of all apps', () => {
  const healthy = ['a', 'b', 'c', 'd', 'e'].map((name) => ({ ...shop, name, hints: ['is no problem'] }));

  it('has the details of each while there are few', () => {
    expect(appListLines(healthy, now, [])).toEqual(healthy.flatMap((app) => ['', ...appLines(app, now)]));
  });

  it('has one line for each healthy app, and the details of the others first', () => {
    const others = [
      { ...shop, processes: [full] },
      { ...shop, paused: { message: '', since: now } },
    ];
    expect(
      appListLines([...healthy, ...others], now, readProblems([{ kind: 'disk-full', message: 'full', since: 0 }])),
    ).toEqual([
      ...others.flatMap((app) => ['', ...appLines(app, now)]),
      '',
      'APP  RELEASE  SINCE   READY   ADDRESS            TRAFFIC',
      ...healthy.map(
        ({ name }) => `${name}    r7       2 days  4 of 4  https://shop.test  31 requests/s, 1.0 % errors, 12 ms`,
      ),
      '',
      '7 apps. See above for 1 problem and the details of 2 apps. For more about one:  stellwerk status APP',
    ]);
  });
});

it('top marks unknown values and missing hosts', () => {
  expect(topLines([shop])).toEqual([
    'PROCESS    READY  REQUESTS/S  ERRORS   TIME   MEMORY  CORES',
    'shop/db   1 of 1           -       -      -        -      -',
    'shop/web  3 of 3          31   1.0 %  12 ms  300 MiB   0.25',
    'Not included, because they do not answer: web3',
  ]);
});

it('a drain waits for all containers but the router, and says which cannot leave', () => {
  const containers = [
    'app@shop/web-r7-0.0',
    'app@shop/web-r7-2.0',
    'app@shop/db-r7-0.0',
    'stellwerk-router/nginx.0',
    'own/api.0',
  ].map((name) => ({ name, sandbox: name.split('/')[0] ?? '', phase: 'running' as const }));
  const work = workOn('web2', containers, [shop]);
  expect(work).toEqual([
    { name: 'shop/db', app: 'shop', count: 1, stays: 'its volume "data" (2.1 GiB) is on web2' },
    { name: 'shop/web', app: 'shop', count: 2, stays: null },
    { name: 'own/api.0', app: null, count: 1, stays: null },
  ]);
  expect(openingText('web2', work)).toBe('web2: 3 instances of 1 app are there');
  expect(workOn('web2', containers, [{ ...shop, processes: [full] }])[1]?.stays).toBe(
    'no other host takes it (web1: 210 MiB free of 3.5 GiB)',
  );
});

it('a drain does not promise that stopped runs return', () => {
  const work = workOn(
    'web2',
    [{ name: 'app@shop/run-r7-3.0', sandbox: 'app@shop', phase: 'running' }],
    [{ ...shop, processes: [] }],
  );
  expect(restText('web2', work)).toBe('1 instance is still there. --stop-rest stops it for good.');
});

it('undrain names the moves that continue', () => {
  const moving = { to: 'web1', phase: 'copy', bytes: 0 } as const;
  const storage = [
    {
      name: 'data',
      host: 'web2',
      failover: 'manual',
      copies: [],
      hint: null,
      stayed: null,
      recovered: null,
      moving,
    } as const,
  ];
  expect(movesFrom('web2', [{ ...shop, storage }])).toEqual([
    expect.stringContaining('stellwerk volumes move shop/data web2'),
  ]);
});

it('undrain announces that instances may move to the host', () => {
  expect(undrainedText('web2', ['shop/db'])).toBe(
    'web2 takes work again. shop/db runs there. After a minute, instances without volumes may move there to spread the load.',
  );
});

it('exec chooses web unless another process, instance or host is named', () => {
  expect([undefined, 'db', 'web.2'].map((part) => instanceOf(shop, part, undefined).name)).toEqual([
    'web.0',
    'db.0',
    'web.2',
  ]);
  expect(instanceOf(shop, 'web', 'web1').name).toBe('web.1');
  expect(() => instanceOf(shop, 'we', undefined)).toThrow('shop/we does not run on any host; there are: db.0 on web2');
});

it('scale reads PROCESS=N', () => {
  expect(Object.fromEntries(countsOf(['web=6', 'mail-out=0']))).toEqual({ web: 6, 'mail-out': 0 });
  for (const words of [[], ['web'], ['web=-1'], ['web=1.5'], ['web=1', 'web=2']])
    expect(() => countsOf(words)).toThrow(/PROCESS=N|twice/);
});
