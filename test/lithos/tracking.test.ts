import { describe, expect, it } from 'vitest';
import { crowdingFindings } from '../../src/agent/problems/connections.ts';
import { rulesetOf } from '../../src/lithos/doors/ruleset.ts';
import type { Flow } from '../../src/lithos/netlink/conntrack.ts';
import type { Crowding } from '../../src/lithos/tracking/api.ts';
import { crowdingRules, crowdingsOf } from '../../src/lithos/tracking/decide.ts';
import { wantedSize } from '../../src/lithos/tracking/table-size.ts';

const [chat, shop] = ['10.82.1.0', '10.82.1.1'];
const leases = [
  { address: chat, sandbox: 'app@chat' },
  { address: shop, sandbox: 'app@shop' },
];
const database = { host: '192.0.2.1', port: 5432 };

const toDoor = (source: string): Flow => ({
  source,
  asked: { host: '10.82.0.1', port: 20_000 },
  target: '192.0.2.9',
  isMasqueraded: true,
  isClosed: false,
});
const outward = (source: string): Flow => ({ ...toDoor(source), asked: database, target: database.host });

/** Each part has its number of entries in thousands, of a table with 256 000. */
function judge(parts: readonly (readonly [Flow | null, number])[], before: readonly Crowding[] = []) {
  const sample = parts.flatMap(([flow, count]) => Array<Flow | null>(count).fill(flow));
  const doors = [{ port: 20_000, sandbox: 'app@chat' }];
  return crowdingsOf({ count: sample.length * 1000, max: 256_000, sample }, { leases, doors }, before);
}

function messagesOf(crowdings: readonly Crowding[]): readonly string[] {
  const tree = { kind: 'answers', version: '', containers: [], problems: [], crowdings } as const;
  return crowdingFindings({ tree }).map(({ severity, message }) => `${severity}: ${message}`);
}

describe('a nearly full table', () => {
  it('refuses the sandbox that has opened the most, until there is room again', () => {
    const full = judge([
      [toDoor(chat), 200],
      [toDoor(shop), 24],
    ]);
    expect(messagesOf(full)).toEqual([
      expect.stringMatching(/^error: .*chat has about 200000 of 256000, so .* refused$/),
    ]);
    const refusals = crowdingRules(full, leases);
    expect(refusals).toEqual([
      [
        { kind: 'source', within: chat },
        { kind: 'goto', chain: 'refuse' },
      ],
    ]);
    const { chains } = rulesetOf({ table: null, leases: [], resolvers: new Map(), uplinks: [], refusals });
    expect(chains.find(({ name }) => name === 'containers')?.rules).toContain(refusals[0]);
    expect(judge([[toDoor(chat), 220]])).toEqual([]);
    expect(judge([[toDoor(chat), 220]], full)).toHaveLength(1);
    expect(judge([[toDoor(chat), 210]], full)).toEqual([]);
  });

  it('refuses nobody for the connections that come in, but names their app', () => {
    const found = judge([
      [toDoor('10.82.0.2'), 100],
      [null, 110],
      [toDoor(shop), 30],
    ]);
    expect(messagesOf(found)).toEqual([expect.stringMatching(/^warning: .*chat has about 100000 of 256000$/)]);
    expect(crowdingRules(found, leases)).toEqual([]);
    expect(messagesOf(judge([[null, 230]]))).toEqual([expect.stringContaining('belong to no container')]);
  });
});

it('keeps source ports for the others, but does not count closed connections or those to doors', () => {
  const found = judge([
    [outward(chat), 45],
    [outward(shop), 5],
  ]);
  expect(messagesOf(found)).toEqual([
    expect.stringContaining('chat uses about 45000 of 64512 source ports of this host for 192.0.2.1:5432'),
  ]);
  expect(crowdingRules(found, leases)[0]).toContainEqual({ kind: 'asked', within: database.host });
  expect(
    judge([
      [{ ...outward(chat), isClosed: true }, 60],
      [toDoor(chat), 60],
    ]),
  ).toEqual([]);
});

it('ends a refusal of ports only beyond the error of the sample', () => {
  const before = judge([[outward(chat), 49]]);
  expect([46, 43].map((count) => judge([[outward(chat), count]], before).length)).toEqual([1, 0]);
});

it('refuses a lone sandbox for the table, which the router needs too, but not for ports', () => {
  const owners = { leases: leases.slice(0, 1), doors: [] };
  const found = crowdingsOf({ count: 230_000, max: 256_000, sample: [outward(chat)] }, owners, []);
  expect(found.map(({ isRefused }) => isRefused)).toEqual([true, false]);
  expect(messagesOf(found.slice(1)).join()).not.toContain('refused');
});

it("enlarges the kernel's default table on a small host, and keeps the operator's", () => {
  const mib = 1024 ** 2;
  expect([wantedSize(4_096, 4_096, 512 * mib), wantedSize(65_536, 16_384, 2_048 * mib)]).toEqual([131_072, 262_144]);
  expect([wantedSize(10_000, 8_192, 1_024 * mib), wantedSize(2 ** 20, 2 ** 18, 8_192 * mib)]).toEqual([
    10_000,
    2 ** 20,
  ]);
});
