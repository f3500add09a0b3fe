// Variants of the product with one mistake each. They show that the checks of the simulation can fail.
import { replicationSteps as steps } from '../../../src/apps/storage/replication/parts.ts';
import type { Variant } from './host.ts';
import type { Invariant } from './world.ts';

interface Mistake extends Variant {
  readonly name: string;
  readonly breaks: Invariant;
  /** The search begins with this seed, which has shown the mistake. */
  readonly seed: number;
}

type Effects = ReturnType<typeof steps.inbox>['effects'];

const withSteps = (broken: Partial<typeof steps>): Variant => ({ steps: { ...steps, ...broken } });

const withInboxEffects = (change: (effects: Effects) => Effects): Variant =>
  withSteps({
    inbox(before, event) {
      const { state, effects } = steps.inbox(before, event);
      return { state, effects: event.kind === 'complete' ? change(effects) : effects };
    },
  });

export const mistakes: readonly Mistake[] = [
  {
    name: 'a voter does not store its votes',
    breaks: 'leases never overlap',
    seed: 5,
    ...withSteps({ voter: (...values) => ({ ...steps.voter(...values), store: null }) }),
  },
  {
    name: 'a holder extends its lease without a majority',
    breaks: 'leases never overlap',
    seed: 3,
    ...withSteps({
      holder(state, event, bootMs) {
        const isRefused = event.kind === 'granted' && event.volumes.length === 0;
        return steps.holder(state, isRefused ? { ...event, volumes: Object.keys(state.leases) } : event, bootMs);
      },
    }),
  },
  {
    name: 'the votes for a lease never end',
    breaks: 'the holder gets its leases',
    seed: 1,
    ...withSteps({ voter: (votes, event) => steps.voter(votes, event, 0) }),
  },
  {
    name: 'a sender reports the time at which a copy has arrived',
    breaks: 'a copy has every write before its time',
    seed: 1,
    ...withSteps({
      sender: (state, event, env) =>
        steps.sender(
          state,
          event.kind === 'stored' ? { ...event, batch: { ...event.batch, atMs: env.wallMs } } : event,
          env,
        ),
    }),
  },
  {
    name: 'a sender leaves the time of an idle volume at its last transfer',
    breaks: 'the time of a copy advances',
    seed: 1,
    ...withSteps({
      sender(state, event, env) {
        if (event.kind !== 'orders') return steps.sender(state, event, env);
        const unchecked = Object.entries(event.list.volumes).map(([name, volume]) => [
          name,
          { ...volume, live: volume.live && { ...volume.live, checkedAtMs: 0 } },
        ]);
        return steps.sender(state, { ...event, list: { ...event.list, volumes: Object.fromEntries(unchecked) } }, env);
      },
    }),
  },
  {
    name: 'a sender does not try again after a failure',
    breaks: 'copies catch up',
    seed: 3,
    ...withSteps({
      sender: (state, event, env) =>
        event.kind === 'failed' ? { state, effects: [] } : steps.sender(state, event, env),
    }),
  },
  {
    name: 'a move ends with the snapshot before the last',
    breaks: 'a move loses no write',
    seed: 1,
    ...withSteps({
      sender(state, event, env) {
        if (event.kind !== 'done') return steps.sender(state, event, env);
        const parts = event.parts.map((part) => ({
          ...part,
          meta: { ...part.meta, id: part.parents?.[0] ?? part.meta.id },
        }));
        return steps.sender(state, { ...event, parts }, env);
      },
    }),
  },
  {
    name: 'a receiver takes a lost chunk for the end of the stream',
    breaks: 'a stream that ends is complete',
    seed: 2,
    ports: ({ channel }) => ({
      channel: { ...channel, postForBytes: (...values) => channel.postForBytes(...values).catch(() => Buffer.of(1)) },
    }),
  },
  {
    name: 'a receiver releases the former copy first',
    breaks: 'a target keeps a complete copy',
    seed: 2,
    ...withInboxEffects((effects) => effects.toReversed()),
  },
  {
    name: 'a receiver keeps the former copy',
    breaks: 'holds are released',
    seed: 1,
    ...withInboxEffects((effects) => effects.filter(({ kind }) => kind !== 'release')),
  },
];

const withoutMarks: Variant['ports'] = ({ keeper }) => ({ keeper: { ...keeper, markDiverged: async () => {} } });

/** For the runs of provider.ts. */
export const providerMistakes: readonly Mistake[] = [
  {
    name: 'a holder does not say that it has booted',
    breaks: 'a holder behind its copy does not start',
    seed: 1,
    ports: () => ({ isBooting: () => false }),
  },
  {
    name: 'a receiver replaces a copy that is ahead',
    breaks: 'a reset loses no copied write',
    seed: 1,
    ports: withoutMarks,
  },
  {
    name: 'a replaced host drops its copy without a comparison',
    breaks: 'a reset loses no copied write',
    seed: 1,
    ports: ({ state }) => ({
      state: () => JSON.parse(JSON.stringify(state(), (key, value) => (key === 'branches' ? undefined : value))),
    }),
  },
  {
    name: 'a clone compares only the machine id',
    breaks: 'one machine writes a volume',
    seed: 1,
    differenceOf: (record, machine) => (record?.machineId === machine.machineId ? null : 'another id'),
  },
];

const lostCommit = 'each acknowledged commit is on the host that serves';

/** For the runs of durable.ts. */
export const durabilityMistakes: readonly Mistake[] = [
  {
    name: 'a database stops waiting without the votes of a majority',
    breaks: lostCommit,
    seed: 1,
    ...withSteps({
      guard(before, input) {
        const { state, effect } = steps.guard(before, input);
        if (effect.kind !== 'release') return { state, effect };
        return { state: { ...state, released: effect.epoch }, effect: { kind: 'rest', ms: 0 } };
      },
    }),
  },
  {
    name: 'a host votes for a failover with a log that it has released',
    breaks: lostCommit,
    seed: 1,
    ...withSteps({ seal: (ballots, identity) => ({ ...ballots, ...steps.seal({}, identity) }) }),
  },
  {
    name: 'a host releases a log that it has sealed',
    breaks: lostCommit,
    seed: 1,
    ...withSteps({
      release(ballots, known, request) {
        const next = steps.release({ [request.id]: ballots[request.id] ?? 0 }, known, request);
        return next && { ...ballots, ...next };
      },
    }),
  },
  {
    name: 'a receiver still acknowledges after its promotion',
    breaks: lostCommit,
    seed: 1,
    ports: ({ store }) => ({
      store: { ...store, receive: (...given) => Object.assign(store.receive(...given), { stop: async () => {} }) },
    }),
  },
  {
    name: 'a holder that is cut off keeps its clients',
    breaks: 'a replaced server answers for at most 30 s',
    seed: 1,
    ...withSteps({
      guard(before, input) {
        const { state, effect } = steps.guard(before, input);
        return { state: { ...state, isFenced: false }, effect };
      },
    }),
  },
  {
    name: 'a strict holder does not ask the majority before its fence',
    breaks: 'the loss of a receiver fences no database',
    seed: 3,
    ...withSteps({
      guard(before, input) {
        const { state, effect } = steps.guard(before, input);
        return { state, effect: effect.kind === 'release' && effect.epoch === 0 ? { kind: 'rest', ms: 500 } : effect };
      },
    }),
  },
  {
    name: 'a host does not store that it has released a log',
    breaks: lostCommit,
    seed: 1,
    ports: ({ releasesFile }) => ({ releasesFile: { ...releasesFile, write() {} } }),
  },
  {
    name: 'a holder confirms a receiver before commits really wait',
    breaks: lostCommit,
    seed: 1,
    ports: ({ newPrimary }) => ({ newPrimary: () => ({ ...newPrimary(), barrier: async () => 0 }) }),
  },
  {
    name: 'a failover takes the copy without the log',
    breaks: lostCommit,
    seed: 1,
    ports: ({ keeper }) => ({ keeper: { ...keeper, replay: async (_, { snapshot }) => ({ snapshot }) } }),
  },
  {
    name: 'a holder never gives up a receiver',
    breaks: 'a commit waits at most 15 s for a lost receiver',
    seed: 1,
    ...withSteps({ guard: (before, input) => steps.guard(before, { ...input, nowMs: 0 }) }),
  },
  {
    name: 'a holder ignores strict',
    breaks: 'a strict commit is on two hosts',
    seed: 3,
    ...withSteps({
      guard: (before, { log: { strict: _, ...log }, ...input }) => steps.guard(before, { ...input, log }),
    }),
  },
];
