import { describe, expect, it } from 'vitest';
import { byPriority, heldUntil, loadOf, mayOrder, withAttempt } from '../../src/features/certificates/agent/pace.ts';
import { firstRenewal, planRenewal } from '../../src/features/certificates/agent/renewal.ts';
import type { Doubt } from '../../src/features/certificates/agent/self-check.ts';
import { choose, isDue, isNight } from '../../src/features/certificates/decide.ts';
import type { Entry } from '../../src/features/certificates/records.ts';
import { type Provider, providerOf, wildcardFor } from '../../src/features/certificates/settings.ts';
import { checkedVariables, secretsIn } from '../../src/features/ingress/dns/credentials.ts';
import { retryAfterMs } from '../../src/http/retry-after.ts';

const [minuteMs, hourMs, dayMs] = [60_000, 3_600_000, 86_400_000];
const noon = new Date(2030, 0, 10, 12).getTime();
const issued = { digest: 'a', notBefore: noon - dayMs, notAfter: noon + 89 * dayMs };

/** The minutes at which each domain is validated, if every validation fails. Only the entries have any state. */
function failingOrders(domains: number, kind: Doubt['kind'] | null, days: number): readonly (readonly number[])[] {
  const failure = { text: '', count: 0, retryAt: 0, doubtSince: noon };
  const order = { url: '', key: '', isUnconfirmed: kind !== null };
  const entries = Array.from({ length: domains }, (_, index): Entry => ({ domain: String(index), failure }));
  const minutes = entries.map((): number[] => []);
  for (let minute = 0; minute < days * 24 * 60; minute += 5) {
    const nowMs = noon + minute * minuteMs;
    let load = loadOf(entries, 'ca', nowMs);
    for (const entry of entries.toSorted(byPriority)) {
      if (!mayOrder(entry, load, false, kind && { kind, text: '' }, nowMs)) continue;
      const { order: _order, ...failed } = withAttempt({ ...entry, order }, nowMs);
      entries[Number(entry.domain)] = failed;
      minutes[Number(entry.domain)]?.push(minute);
      load = loadOf(entries, 'ca', nowMs);
    }
  }
  return minutes;
}

function maxPerHour(minutes: readonly number[]): number {
  return Math.max(...minutes.map((from) => minutes.filter((each) => each >= from && each < from + 60).length));
}

describe('the pace of orders', () => {
  it('slows down to one a day for a domain in doubt', () => {
    expect(failingOrders(1, 'unclear', 3)).toEqual([[5, 35, 95, 215, 455, 935, 1895, 3335]]);
    expect(failingOrders(1, 'wrong', 3)).toEqual([[15, 255, 735, 1695, 3135]]);
  });

  it('allows three failed validations per domain and hour after a successful self-check', () => {
    expect(maxPerHour(failingOrders(1, null, 1).flat())).toBe(3);
  });

  it('limits the failures of many domains together, and gives each a turn', () => {
    const minutes = failingOrders(200, 'unclear', 1);
    expect([maxPerHour(minutes.flat()), minutes.filter(({ length }) => length === 0)]).toEqual([10, []]);
  });

  it('applies a Retry-After to its domain and authority, also on request', () => {
    const limited = { domain: 'a', limit: { authority: 'ca', until: 9_000, othersUntil: 60 } };
    const held = (entry: Entry, authority: string): number => heldUntil(entry, loadOf([limited], authority, 0), true);
    expect([held(limited, 'ca'), held({ domain: 'b' }, 'ca'), held(limited, 'other')]).toEqual([9_000, 60, 0]);
  });

  it('reads all forms of Retry-After', () => {
    const forms = [
      '120',
      'Thu, 01 Jan 1970 00:02:00 GMT',
      'Thursday, 01-Jan-70 00:02:00 GMT',
      'Thu Jan  1 00:02:00 1970',
    ];
    expect([...forms, 'soon'].map((text) => retryAfterMs(text, 0))).toEqual([...forms.map(() => 120_000), null]);
  });
});

describe('renewal information', () => {
  const reply = (fromDay: number, toDay: number, waitMs: number | null = null) => {
    const [start, end] = [fromDay, toDay].map((day) => new Date(noon + day * dayMs).toISOString());
    return { answer: { suggestedWindow: { start, end } }, waitMs };
  };
  const plan = planRenewal(undefined, reply(59, 61), noon, Math.random);

  it('gives a random time in the window, which replaces the usual rule', () => {
    let draws = 0;
    const times = [1, 2, 3].map(() => planRenewal(undefined, reply(70, 72), noon, () => (++draws * 0.618) % 1).at ?? 0);
    expect(new Set(times).size).toBe(3);
    for (const at of times) {
      expect(at >= noon + 70 * dayMs && at < noon + 72 * dayMs && isNight(new Date(at))).toBe(true);
      const entry = { domain: 'a', issued, renewal: { at, checkAt: 0 } };
      expect([at - dayMs, at].map((time) => isDue(entry, new Date(time), false))).toEqual([false, true]);
    }
  });

  it('keeps the time while the window stays, and after a failure or an invalid window', () => {
    for (const next of [reply(59, 61), { answer: null, waitMs: null }, reply(61, 59)])
      expect(planRenewal(plan, next, noon + 1, Math.random)).toEqual({ ...plan, checkAt: noon + 1 + 6 * hourMs });
  });

  it('asks again as told, between a minute and a day', () => {
    const waits = [0, hourMs, 9 * dayMs].map(
      (ms) => planRenewal(plan, reply(59, 61, ms), noon, Math.random).checkAt - noon,
    );
    expect(waits).toEqual([minuteMs, hourMs, dayMs]);
  });

  it('renews at once for a window in the past, but not again and again', () => {
    const revoked = planRenewal(plan, reply(-2, -1), noon, Math.random);
    expect(revoked.at).toBeLessThan(noon);
    expect(planRenewal(firstRenewal(revoked, issued, noon).renewal, reply(-2, -1), noon, Math.random).at).toBe(
      noon + dayMs,
    );
  });
});

describe('a DNS provider', () => {
  const rest = { resolvers: [], propagationMs: null, sealed: '' };
  const providers: readonly Provider[] = [
    { ...rest, code: 'a', names: ['*.apps.test', 'db.apps.test'], zones: ['corp.test'] },
    { ...rest, code: 'b', names: [], zones: ['lab.corp.test'] },
  ];

  it('validates only the listed names and those in its zones', () => {
    const allowed = ['*.apps.test', 'db.apps.test', 'corp.test', '*.x.corp.test', 'x.lab.corp.test'];
    expect(allowed.map((name) => providerOf(name, providers)?.code)).toEqual(['a', 'a', 'a', 'a', 'b']);
    for (const name of ['apps.test', 'x.apps.test', 'x.y.apps.test', '*.y.apps.test', 'xcorp.test', '*.test'])
      expect(providerOf(name, providers), name).toBeNull();
    const names = ['x.apps.test', 'x.y.apps.test', '*.y.apps.test', '*.apps.test', 'db.apps.test'];
    expect(names.map((name) => wildcardFor(name, providers))).toEqual(['*.apps.test', null, null, null, null]);
  });

  it('leaves domains their own certificates until the wildcard exists, and while it fails', () => {
    const single = { domain: 'x.apps.test', issued };
    const chosen = (shared: Partial<Entry>) => {
      const acme = new Map([single, { domain: '*.apps.test', ...shared }].map((entry) => [entry.domain, entry]));
      const { entry, wildcard } = choose(
        { domain: single.domain, tls: 'auto' },
        { acme, own: new Map() },
        noon,
        providers,
      );
      return [entry?.issued?.digest, wildcard];
    };
    const failure = { text: '', count: 1, retryAt: 0 };
    expect([{}, { issued: { ...issued, digest: 'w' }, failure }, { failure }].map(chosen)).toEqual([
      ['a', '*.apps.test'],
      ['w', '*.apps.test'],
      ['a', undefined],
    ]);
    expect(chosen({ issued: { digest: 'w', notBefore: 0, notAfter: noon + 1 } })).toEqual(['a', undefined]);
  });

  it('gets no variable that loads code or reads a file of the host', () => {
    for (const name of ['LD_PRELOAD', 'PATH', 'EXEC_PATH', 'HTTPREQ_PASSWORD_FILE', 'LEGO_CA_CERTIFICATES', 'a=b'])
      expect(() => checkedVariables(JSON.stringify({ [name]: 'x' })), name).toThrow(/not allowed|invalid variable/);
    expect(() => checkedVariables('top-secret')).toThrow(/^the credentials are missing/);
    const secrets = secretsIn(checkedVariables('{"RFC2136_NAMESERVER": "ns.test", "RFC2136_TSIG_SECRET": "a+b="}'));
    expect(secrets).toEqual(['a+b=', 'a%2Bb%3D']);
  });
});
