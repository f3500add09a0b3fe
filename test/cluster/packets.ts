import * as fc from 'fast-check';
import { joinAddr, splitAddr } from '../../src/base/address.ts';
import type { ElectionMessage } from '../../src/cluster/election/message.ts';
import type { DigestEntry, GossipMessage, Observation, Report } from '../../src/cluster/gossip/message.ts';
import type { Liveness, NodeRecord, Rumour, ScheduleStamp } from '../../src/cluster/member.ts';
import { maxOtherAddrs, maxTextBytes, roomForAddrs } from '../../src/cluster/wire/bounds.ts';
import type { Envelope } from '../../src/cluster/wire/envelope.ts';
import { plainIp } from '../../src/cluster/wire/ips.ts';

/** Generates all packets that a node may send, including the longest ones. */
const digits = (count: number) => fc.stringMatching(new RegExp(`^[0-9a-f]{${count}}$`));
export const anyId = fc.oneof(digits(32), fc.constantFrom('0'.repeat(32), 'f'.repeat(32)));
const count = fc.oneof(fc.nat(), fc.maxSafeNat());
const small = fc.nat({ max: 0xffff_ffff });
// FlatBuffers omits −0 like 0, and no clock returns it, so −0 is converted to 0.
const time = fc.oneof(fc.maxSafeNat(), fc.double({ noDefaultInfinity: true, noNaN: true })).map((ms) => ms + 0);
const port = fc.integer({ min: 1, max: 65_535 });
const addr = fc.oneof(
  fc.tuple(fc.ipV4(), port).map(([host, p]) => joinAddr(host, p)),
  fc.tuple(fc.ipV6(), port).map(([host, p]) => joinAddr(host, p)),
);
const text = (max: number, min = 1) =>
  fc
    .string({ unit: 'grapheme', minLength: min, maxLength: max })
    .filter((value) => Buffer.byteLength(value) <= max && Buffer.byteLength(value) >= min && !/\p{Cc}/u.test(value));
const longest = (max: number) =>
  fc.oneof({ weight: 4, arbitrary: text(Math.min(max, 24)) }, fc.constant('x'.repeat(max)));
const liveness = fc.constantFrom<Liveness>('alive', 'suspect', 'dead');

const stamp: fc.Arbitrary<ScheduleStamp | null> = fc.option(
  fc.record({ timestamp: time, hash: longest(maxTextBytes.hash), origin: anyId }),
);

const none = 0xffff_ffff;
const scanMs = fc.option(fc.nat({ max: none - 1 }).map((us) => us / 1_000));
const report: fc.Arbitrary<Report> = fc.record({ peers: small, scanMs });
const observation: fc.Arbitrary<Observation> = fc.record({
  id: anyId,
  ageMs: small,
  report,
  roundtrip: fc.option(fc.record({ ageMs: small, tookMs: fc.nat({ max: none - 1 }).map((us) => us / 1_000) })),
});

/** In the notation and order that decoding gives, with the port of the first address. */
const addresses = fc
  .tuple(
    addr,
    fc.array(fc.ipV4()),
    fc.array(
      fc
        .ipV6()
        .map(plainIp)
        .filter((ip) => ip.includes(':')),
    ),
  )
  .map(([first, ip4, ip6]) => {
    const first7 = [...ip4, ...ip6].slice(0, maxOtherAddrs);
    return { addr: first, otherAddrs: first7.map((ip) => joinAddr(ip, splitAddr(first)?.port ?? 0)) };
  });

const fitted = (
  names: { hostname: string; name: string },
  { addr, otherAddrs }: { addr: string; otherAddrs: string[] },
) => ({
  addr,
  otherAddrs: otherAddrs.slice(0, roomForAddrs(names.hostname, names.name)),
});

const content = {
  id: anyId,
  hostname: longest(maxTextBytes.hostname),
  name: fc.oneof(longest(maxTextBytes.name), fc.constant('')),
  version: longest(maxTextBytes.version),
  incarnation: count,
  schedule: stamp,
  errors: small,
};

const remote: fc.Arbitrary<Pick<NodeRecord, 'hasRemote' | 'sync' | 'trouble'>> = fc.constantFrom(
  {},
  { trouble: 'schedule-lost' },
  { trouble: 'leader-unreachable' },
  { hasRemote: true },
  { hasRemote: true, sync: '00befedcba987654' },
);

export const anyRumour: fc.Arbitrary<Rumour> = fc
  .tuple(
    fc.record({ ...content, liveness, accuser: fc.option(anyId), silentMs: count, seenAt: fc.option(addr) }),
    addresses,
    remote,
  )
  .map(([record, where, told]) => ({ ...record, ...fitted(record, where), ...told }));

const anySelf: fc.Arbitrary<NodeRecord> = fc
  .tuple(fc.record({ ...content, liveness: fc.constant<Liveness>('alive') }), addresses, remote)
  .map(([record, where, told]) => ({ ...record, ...fitted(record, where), ...told }));

const entry: fc.Arbitrary<DigestEntry> = fc.record({ id: anyId, incarnation: count, liveness });

const gossipWith = (maxNews: number, maxIds: number): fc.Arbitrary<GossipMessage> => {
  const news = fc.array(anyRumour, { maxLength: maxNews });
  return fc.oneof(
    fc.record({ kind: fc.constant('ping' as const), seq: count, target: fc.option(anyId), news }),
    fc.record({
      kind: fc.constant('ack' as const),
      seq: count,
      wallMs: time,
      news,
      observations: fc.array(observation, { maxLength: 3 }),
    }),
    fc.record({ kind: fc.constant('ping-request' as const), seq: count, target: anyId, targetAddr: addr, news }),
    fc.record({ kind: fc.constant('nack' as const), seq: count }),
    fc.record({ kind: fc.constant('news' as const), news }),
    fc.record({
      kind: fc.constant('digest' as const),
      from: fc.oneof(anyId, fc.constant('')),
      to: fc.option(anyId),
      entries: fc
        .uniqueArray(entry, { maxLength: maxIds, selector: (e) => e.id })
        .map((list) => list.sort((a, b) => (a.id < b.id ? -1 : 1))),
    }),
    fc.record({ kind: fc.constant('want' as const), ids: fc.array(anyId, { maxLength: maxIds }) }),
  );
};

const version = fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER });

const anyElection: fc.Arbitrary<ElectionMessage> = fc.oneof(
  fc.record({ kind: fc.constant('ping' as const), epoch: count, schedule: stamp }),
  fc.record({ kind: fc.constant('pong' as const), epoch: count, schedule: stamp, errors: small }),
  fc.record(
    {
      kind: fc.constant('vote' as const),
      epoch: count,
      target: anyId,
      life: count,
      schedule: stamp,
      forgotten: version,
    },
    { requiredKeys: ['kind', 'epoch', 'target', 'life', 'schedule'] },
  ),
  fc.record(
    { kind: fc.constant('ask' as const), epoch: count, life: count, forgotten: version },
    { requiredKeys: ['kind', 'epoch', 'life'] },
  ),
  fc.record({ kind: fc.constant('grant' as const), epoch: count, life: count }),
  fc.record({ kind: fc.constant('current' as const), epoch: count, leader: fc.option(anyId) }),
);

const enveloped = (gossip: fc.Arbitrary<GossipMessage>): fc.Arbitrary<Envelope> =>
  fc
    .record({
      life: count,
      counter: count,
      packet: fc.oneof(
        fc.record({ channel: fc.constant('gossip' as const), me: anySelf, report, message: gossip }),
        fc.record({ channel: fc.constant('election' as const), message: anyElection }),
      ),
      stranger: anyId,
      site: fc.oneof(fc.constant({}), fc.record({ datacenter: fc.integer({ min: 1, max: 0xffff_ffff }) })),
    })
    .map(({ stranger, site, ...rest }) => ({
      ...rest,
      ...site,
      sender: rest.packet.channel === 'gossip' ? rest.packet.me.id : stranger,
    }));

/** Fits into one datagram, whatever the length of its texts is. */
export const shortEnvelope = enveloped(gossipWith(1, 16));
/** As long as the state machines create them, and longer. */
export const longEnvelope = enveloped(gossipWith(12, 200));
