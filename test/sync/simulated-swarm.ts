import { seeded } from '../../src/base/random.ts';
import { hasBit, noBits } from '../../src/sync/image/bits.ts';
import { offerPieces, offerWaitMs } from '../../src/sync/mover/stock.ts';
import { type SwarmEffect, type SwarmEvent, startSwarm, stepSwarm } from '../../src/sync/mover/swarm.ts';

export interface Scenario {
  readonly seed: number;
  readonly nodes: number;
  readonly pieces: number;
  /** Share of the requests that fail. */
  readonly loss: number;
  /** Share of the nodes that are away for a while. */
  readonly churn: number;
}

/** A piece on a link of 100 Mbit/s. */
export const pieceMs = 84;

/** One direction of a link. */
const newLink = () => ({ free: 1, flows: 0 });
type Link = ReturnType<typeof newLink>;

interface Flow {
  readonly links: readonly [Link, Link];
  readonly arrive: () => void;
  /** At the full speed of a link. */
  leftMs: number;
  rate: number;
}

/** The rates of flows are computed again after this time. */
const shareMs = 6;

/** Approximates the fair shares of TCP: flows grow equally until one of their links is full. */
function shareLinks(flows: ReadonlySet<Flow>): void {
  let growing = [...flows];
  for (const flow of growing) {
    flow.rate = 0;
    for (const link of flow.links) link.free = 1;
  }
  for (let round = 0; round < 4; round++) {
    for (const { links } of growing) for (const link of links) link.flows = 0;
    for (const { links } of growing) for (const link of links) link.flows += 1;
    const gains = growing.map(({ links: [up, down] }) => Math.min(up.free / up.flows, down.free / down.flows));
    growing.forEach((flow, index) => {
      flow.rate += gains[index]!;
      for (const link of flow.links) link.free -= gains[index]!;
    });
    growing = growing.filter(({ links: [up, down] }) => Math.min(up.free, down.free) > 0.001);
  }
}

/** Runs the real decisions on a virtual clock. */
export function simulate({ seed, nodes: count, pieces, loss, churn }: Scenario) {
  const env = { nowMs: 0, wallMs: 0, random: seeded(seed) };
  const agenda = new Map<number, (() => void)[]>();
  const at = (ms: number, action: () => void) => agenda.get(ms)?.push(action) ?? agenda.set(ms, [action]);
  const names = Array.from({ length: count }, (_, index) => String(index));
  const nodes = names.map((name) => ({
    peers: names.filter((other) => other !== name),
    swarm: startSwarm(pieces, new Set(Array(pieces).keys()), env),
    passedOn: new Map<number, number>(),
    askers: new Set<() => void>(),
    requests: new Uint8Array(pieces),
    awayMs: env.random() < churn ? env.random() * 3_000 : Number.POSITIVE_INFINITY,
    up: newLink(),
    down: newLink(),
  }));
  type Node = (typeof nodes)[number];
  const flows = new Set<Flow>();
  /** The uploader has one connection, so it sends one piece after the other. */
  const uploader = { up: newLink(), queue: [] as Flow[] };
  const result = { maxRequests: 0, uploaded: 0 };
  const isAway = (node?: Node) => node !== undefined && env.nowMs > node.awayMs && env.nowMs < node.awayMs + 4_000;
  const step = (node: Node, event: SwarmEvent) => {
    for (const effect of stepSwarm(node.swarm, event, env)) perform(node, effect);
    if (event.kind === 'received') for (const ask of [...node.askers]) ask();
  };

  function perform(node: Node, effect: SwarmEffect) {
    const { source } = effect;
    const other = nodes[Number(source)];
    const fails = () => env.random() < loss || isAway(node) || isAway(other);
    if (effect.kind === 'fetch') {
      const { piece } = effect;
      result.maxRequests = Math.max(result.maxRequests, ++node.requests[piece]!);
      const arrive = () => {
        if (other === undefined) uploader.queue.shift();
        at(env.nowMs + 2, () => {
          node.requests[piece]!--;
          step(node, { kind: fails() ? 'failed' : 'received', source, piece });
        });
      };
      const flow: Flow = { links: [(other ?? uploader).up, node.down], leftMs: pieceMs, rate: 0, arrive };
      if (other === undefined) result.uploaded += 1;
      if (other === undefined) uploader.queue.push(flow);
      else flows.add(flow);
    } else if (other === undefined || fails())
      at(env.nowMs + 100, () => step(node, { kind: 'failed', source, piece: null }));
    else {
      const answer = (offer: readonly number[]) =>
        other.askers.delete(ask) && at(env.nowMs + 2, () => step(node, { kind: 'offered', source, pieces: offer }));
      const ask = () => {
        const offer = offerPieces(
          other.passedOn,
          (piece) => !hasBit(other.swarm.missing, piece),
          effect.wanted,
          env.random,
        );
        if (offer.length > 0) answer(offer);
      };
      other.askers.add(ask);
      ask();
      at(env.nowMs + offerWaitMs, () => answer([]));
    }
  }

  function transmit() {
    if (uploader.queue[0] !== undefined) flows.add(uploader.queue[0]);
    shareLinks(flows);
    for (const flow of flows) {
      flow.leftMs -= shareMs * flow.rate;
      if (flow.leftMs < 0.001 && flows.delete(flow)) flow.arrive();
    }
  }

  step(nodes[0]!, { kind: 'elsewhere', pieces: noBits(0) });
  const isIncomplete = ({ swarm }: Node) => swarm.left > 0;
  for (; env.nowMs < 600_000 && nodes.some(isIncomplete); env.nowMs++) {
    for (const node of env.nowMs % 1_000 === 0 ? nodes.filter(isIncomplete) : [])
      step(node, { kind: 'tick', peers: node.peers, uploaders: node === nodes[0] ? ['uploader'] : [] });
    if (env.nowMs % shareMs === 0) transmit();
    for (const action of agenda.get(env.nowMs) ?? []) action();
    agenda.delete(env.nowMs);
  }
  return { ...result, ms: env.nowMs, incomplete: nodes.filter(isIncomplete).length };
}
