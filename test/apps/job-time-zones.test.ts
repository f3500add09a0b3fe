import { describe, expect, it } from 'vitest';
import { readManifest } from '../../src/apps/project/manifest/read.ts';
import { timezonesFor } from '../../src/verwalter/round/timezones.ts';
import { programOf, releaseOf } from '../support/model-cluster.ts';
import { valueIn } from './policy-value.ts';
import { shopWith } from './scheduled.ts';

const asking = (zone: string) => [{ state: { 'stellwerk/cron': { timezones: { [zone]: true } } } }];

describe('cron in a time zone', () => {
  it.each([
    ['Europe/Berlin', '30 2 * * *', '2027-03-27T00:00', '03-27T01:30 03-28T01:00 03-29T00:30'],
    ['Europe/Berlin', '0,30 2,3 * * *', '2027-03-28T00:00', '03-28T01:00 03-28T01:30 03-29T00:00'],
    ['Europe/Berlin', '30 2 * * *', '2027-10-30T00:00', '10-30T00:30 10-31T00:30 11-01T01:30'],
    ['Europe/Berlin', '30 2 * * *', '2027-10-31T01:10', '11-01T01:30'],
    ['Europe/Berlin', '@hourly', '2027-10-30T23:30', '10-31T00:00 10-31T01:00 10-31T02:00'],
    ['Europe/Berlin', '30 0-23 * * *', '2027-03-28T00:00', '03-28T00:30 03-28T01:30 03-28T02:30'],
    ['Europe/Berlin', '*/30 2 * * *', '2027-10-31T00:10', '10-31T00:30 10-31T01:00 10-31T01:30'],
    ['Australia/Lord_Howe', '15 2 * * *', '2027-10-01T00:00', '10-01T15:45 10-02T15:30 10-03T15:15'],
    ['Australia/Lord_Howe', '45 1 * * *', '2027-04-03T00:00', '04-03T14:45 04-04T15:15'],
    ['America/Santiago', '@daily', '2027-09-04T00:00', '09-04T04:00 09-05T04:00 09-06T03:00'],
    ['America/Havana', '@daily', '2027-11-07T00:00', '11-07T04:00 11-08T05:00'],
    ['Asia/Kathmandu', '0 0 1 * *', '2027-01-15T00:00', '01-31T18:15'],
    ['America/New_York', '0 12 4 jul *', '2071-12-01T00:00', '07-04T16:00'],
  ])('%s starts "%s" after %s UTC at %s', async (zone, at, after, expected) => {
    const time = Date.parse(`${after}Z`);
    const given = {
      at: `CRON_TZ=${zone} ${at}`,
      time,
      zones: timezonesFor(asking(zone), time),
      starts: expected.split(' '),
    };
    const next = 'function() given.time = cron.next(given.at, given.time, given.zones) return given.time end';
    const starts = await valueIn<number[]>('cron', `require('func').map(given.starts, ${next})`, given);
    expect(starts.map((each) => new Date(each).toISOString().slice(5, 16)).join(' ')).toBe(expected);
  });

  it('follows a change of the rules, and never falls back to UTC', async () => {
    const step = (timer: object | null, offset?: number) =>
      valueIn<{ next?: number }>('cron', `(cron.step(given.timer, 'CRON_TZ=A/B 0 4 * * *', 0, given.zones))`, {
        ...(timer && { timer }),
        zones: { 'A/B': offset === undefined ? [] : [{ from: 0, offset }] },
      });
    const unknown = await step(null);
    const known = await step(unknown, 3_600_000);
    expect([unknown.next, known.next, (await step(known, 7_200_000)).next]).toEqual([undefined, 10_800_000, 7_200_000]);
  });
});

it('shows the next start of a job with a time zone, also years later', async () => {
  const jobIn = (zone: string) => ({ ...programOf('a'), at: `CRON_TZ=${zone} 0 4 * * *` });
  const shop = await shopWith(releaseOf('a', { jobs: { clean: jobIn('Europe/Berlin'), lost: jobIn('Mars/Base') } }), 1);
  expect(shop.view.jobs[0]).toMatchObject({
    at: '0 4 * * *',
    timezone: 'Europe/Berlin',
    next: Date.parse('2027-01-16T03:00Z'),
  });
  expect(shop.view.warnings).toEqual([expect.stringContaining('does not know the time zone Mars/Base')]);
  shop.nowMs = Date.parse('2047-07-01T12:00Z');
  await shop.round();
  expect(shop.view.jobs[0]?.next).toBe(Date.parse('2047-07-02T02:00Z'));
});

it.each([
  ['Europe/Berln', 'did you mean Europe/Berlin?'],
  ['New York', 'did you mean America/New_York?'],
  ['BST', 'expected an IANA name'],
  ['+01:00', 'expected an IANA name'],
])('refuses the time zone %s', (zone, advice) => {
  const text = `jobs:\n  clean:\n    run: clean\n    at: "@daily"\n    timezone: "${zone}"`;
  expect(() => readManifest(Buffer.from(text))).toThrow(`jobs.clean.timezone: unknown time zone "${zone}"; ${advice}`);
});
