import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { type ProblemKind, problemKinds } from '../../../src/agent/problems/kinds/all.ts';
import type { Declaration, DetailsOf } from '../../../src/agent/problems/model/declaration.ts';
import { secretCommand } from '../../../src/apps/model/hints.ts';
import { type Advice, type AdvisedCommand, adviceText, command, partsOf, stellwerk } from '../../../src/base/advice.ts';
import { builtInRules } from '../../../src/cantal/alerts/built-in.ts';
import { expand } from '../../../src/cantal/alerts/rule.ts';
import { trafficRules } from '../../../src/cantal/alerts/traffic-rules.ts';
import { allOf, programLine } from '../../../src/cli/program/command-lines.ts';
import { commandNames, isProgramName, programNames } from '../../../src/cli/program/names.ts';

type KindWithDetails = {
  [Kind in ProblemKind]: DetailsOf<typeof problemKinds, Kind> extends undefined ? never : Kind;
}[ProblemKind];

const [app, site, image] = [{ app: 'shop' }, { name: 'west' }, { path: '/apps/shop/a1' }];
const tasks = (['run', 'verify', 'prune'] as const).map((action) => ({ action, age: 'It has never succeeded' }));

/** Details for each branch of an advice that has a command. */
const samples: { readonly [Kind in KindWithDetails]: readonly DetailsOf<typeof problemKinds, Kind>[] } = {
  'production-behind': [{ app: 'shop' }],
  'production-branch-moved': [{ app: 'shop', branch: 'main' }],
  'no-leader': [
    { lacksHosts: true, away: ['web2'] },
    { lacksHosts: false, away: [], removed: 'web2' },
  ],
  'agent-down': [{ hasSecondWriter: false }, { hasSecondWriter: true }],
  standby: [{ app: 'shop', site: 'ams' }],
  'sites-differ': [{ app: 'shop', site: 'ams' }],
  'standby-both': [{ app: 'shop', site: 'ams' }],
  'standby-ahead': [{ app: 'shop', site: 'ams' }],
  'standby-handover': [{ app: 'shop', site: 'ams' }],
  'node-gone': [{ host: 'web2' }, { host: 'web2', hasVolumes: true }, { host: 'web2', isPlanned: true }],
  'version-difference': [{ of: 'tree' }, { of: 'hosts' }],
  'host-fault': [{ fix: 'boot another kernel', stopsApps: true }],
  'disk-full': [true, false].map((hasVolumes) => ({ isNearlyEmpty: true, hasVolumes })),
  'pool-full': [
    { kept: undefined, isNearlyEmpty: true },
    {
      kept: { volume: 'shop/db', kept: [true, true, false].map((isRemoved) => ({ id: 's1', isRemoved })) },
      isNearlyEmpty: false,
    },
  ],
  'data-split': [{ app: 'shop' }],
  'written-files-full': [{ isKept: true }, { isKept: false }],
  'volume-limit': [{ volume: 'db', isReached: true, isDatabase: false }],
  'memory-low': [{ isNearlyEmpty: true }],
  'storage-error': [{ of: 'records' }],
  'records-unverified': [{ file: '/records-unverified.json' }],
  'file-damaged': [{ originalName: 'schedule.json', keptPath: '/schedule.json.damaged' }],
  firewall: [{ fix: 'accept the packets' }],
  'path-blocked': [
    { where: 'web2', ports: 'TCP 8379' },
    { where: 'web2', ports: 'TCP 8382', closedOn: 'web2' },
  ],
  'tunnel-unused': [true, false].map((hasTunnel) => ({ hasIPv4: true, hasTunnel })),
  'address-hook': [{ ip: '192.0.2.80' }],
  'address-obstacle': (
    ['no-keepalived', 'not-set-up', 'no-interface', 'failed', 'no-vrrp', 'unannounced'] as const
  ).map((obstacle) => ({
    obstacle,
  })),
  'dns-stale': [{ provider: 'rfc2136' }],
  'login-impossible': (['ui', 'certificate', 'domain', 'tls'] as const).map((lack) => ({ lack })),
  'dns-omitted': [{ host: 'web2' }],
  router: [{}],
  'router-full': [app],
  'tracking-full': [{ isRefused: true, entries: 524_288 }],
  'instance-failing': [{ name: 'shop/web', end: 'other', hints: [], log: 'app@shop/web', serving: null }],
  'out-of-memory': [{ hints: [] }],
  'instance-missing': [{ waitsFor: undefined }, { waitsFor: undefined, unconfirmed: true }],
  'instance-killed': [{ sandbox: 'app@shop' }],
  'render-failed': [{ hasLeft: false }],
  'schedule-lost': [{ folder: '/var/lib/verwalter/schedule', startEmptyFile: '/var/lib/verwalter/start-empty' }],
  'scheduler-error': [{ step: 'load' }],
  'scheduler-note': [{ list: 'errors' }],
  'app-stopped': [app],
  'app-degraded': [
    { ...app, ready: 0 },
    { ...app, ready: 0, hung: 'shop/web' },
  ],
  'app-regression': [app],
  'private-files-served': [app],
  'job-failing': [
    { ...app, job: 'report' },
    { ...app, job: 'report', cause: { run: 17 } },
    { ...app, job: 'report', cause: { run: 17, isRepeated: true } },
  ],
  'job-missed': [{ ...app, job: 'report' }],
  'job-skipped': [{ ...app, job: 'report', cause: { run: 17 } }],
  'volume-lost': [app],
  'copy-behind': [app],
  'commits-unprotected': [{ app: 'shop', isTransient: false }],
  'commits-waiting': [{ app: 'shop', isTransient: true }],
  'copy-missing': [app],
  'volume-damaged': [{ volume: 'shop/data', copyHost: 'web2', sound: '20260504T120341-0a1b2c3d' }],
  'copy-damaged': [{ volume: 'shop/data', hasSource: true }],
  'snapshot-damaged': [{ volume: 'shop/data', snapshots: ['20260504T120341-0a1b2c3d'] }],
  'key-refused': (['own', 'other', 'either'] as const).map((side) => ({ host: 'web1', side })),
  'clock-difference': [{ isRefused: true }],
  'database-mismatch': [
    { database: 'shop/db', code: 'other-collation', serves: true },
    { database: 'shop/db', code: 'missing-extension', serves: false },
  ],
  'folder-diverged': [{ volume: 'shop/data', host: 'web1' }],
  'volume-diverged': [
    {
      parts: [
        { volume: 'shop/data', snapshot: '20260504T120341-0a1b2c3d', hasWrites: true },
        { volume: 'shop/log', snapshot: '20260504T120341-1a1b2c3d', hasWrites: false },
      ],
    },
  ],
  'pool-errors': [{ isSearching: false }],
  'pool-unmounted': [{ source: '/dev/sdb' }],
  'backup-failed': tasks,
  'backup-ahead': ['state', 'shop/data'].map((subject) => ({ subject, backup: '0123abcd' })),
  'backup-overdue': tasks,
  'image-missing': [app],
  'image-key-revoked': [app],
  'image-refused': [image],
  'image-damaged': [image],
  'image-conflict': [image],
  'image-waits': [{ ...image, lacksSpace: true }],
  'datacenter-silent': [site, { ...site, standbys: ['shop'] }, { ...site, standbys: ['shop', 'blog'] }],
  'datacenter-leaderless': [site],
  'datacenter-stale': [site],
  'alert-config-error': [{ of: 'file' }],
  'alert-receiver-failing': [{ storedName: 'slack' }],
};

const advices: readonly Advice[] = [
  ...Object.entries(problemKinds).flatMap(([kind, declaration]) => {
    const { advice } = declaration as Declaration<unknown>;
    return typeof advice === 'function' ? samples[kind as KindWithDetails].map(advice) : [advice];
  }),
  ...[...builtInRules, ...trafficRules].map(({ advice }) => advice),
  secretCommand('shop', 'DATABASE_URL'),
];
const ownCommands = new Map(
  partsOf(advices)
    .filter((part) => typeof part !== 'string')
    .filter(({ program }) => isProgramName(program))
    .map(({ program, args }) => command(program, ...args.map((arg) => expand(arg, { labels: app, value: 1 }))))
    .map((each) => [adviceText(each), each]),
);

/** Parses it as the program does, without running it. Rejects for a usage error. */
async function parse({ program, args }: AdvisedCommand): Promise<void> {
  if (!isProgramName(program)) throw new Error(`${program} is another program`);
  const line = await programLine(program);
  for (const each of allOf(line)) {
    each.exitOverride().configureOutput({ writeErr: () => {} });
    // A command without an action only groups others. With one, it would accept being called alone.
    if (Reflect.get(each, '_actionHandler') !== null) each.action(() => {});
  }
  await line.parseAsync(args, { from: 'user' });
}

describe('the command line', () => {
  it.each([...ownCommands])('accepts the advice %s', async (_, advised) => {
    await expect(parse(advised)).resolves.toBeUndefined();
  });

  it.each([
    [stellwerk('forgett', 'web2'), 'unknown command'],
    [stellwerk('hosts', 'remove'), 'missing required argument'],
    [stellwerk('lithos', 'clean', '--useless'), 'unknown option'],
    [stellwerk('doctor', 'web2'), 'too many arguments'],
    [command('cantal', 'top', '--by', 'colour'), 'invalid'],
  ])('would refuse %j', async (advised, error) => {
    await expect(parse(advised)).rejects.toThrow(error);
  });
});

describe('the declarations', () => {
  const folder = join(import.meta.dirname, '../../../src/agent/problems/kinds');
  const lines = readdirSync(folder).flatMap((name) => readFileSync(join(folder, name), 'utf8').split('\n'));

  it('have no command that the samples miss', () => {
    const calls = [...lines.join('\n').matchAll(/\bstellwerk\(((?:'[^']*',? ?)+)/g)];
    const starts = calls.map(([, words = '']) => `stellwerk ${words.replace(/[',]/g, '').trim()}`);
    expect(starts).toContain('stellwerk lithos clean --unused');
    expect(starts.filter((start) => ![...ownCommands.keys()].some((each) => each.startsWith(start)))).toEqual([]);
  });

  it('have no command as plain text', () => {
    const plain = new RegExp(`stellwerk (${commandNames.join('|')})\\b|: (${programNames.join('|')}) [a-z]`);
    expect(partsOf(advices).filter((part) => typeof part === 'string' && plain.test(part))).toEqual([]);
  });
});
