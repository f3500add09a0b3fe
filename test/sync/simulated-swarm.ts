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

/** Runs the real decisions on a virtual clock. Each link carries one piece at a time in each direction. */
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
    upMs: 0,
    downMs: 0,
  }));
  type Node = (typeof nodes)[number];
  const uploader = { upMs: 0 };
  const result = { mostRequests: 0, uploaded: 0 };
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
      const link = other ?? uploader;
      link.upMs = Math.max(link.upMs, env.nowMs + 1) + pieceMs;
      result.mostRequests = Math.max(result.mostRequests, ++node.requests[piece]!);
      if (other === undefined) result.uploaded += 1;
      at(link.upMs - pieceMs, () => {
        node.downMs = Math.max(node.downMs, env.nowMs) + pieceMs;
        at(node.downMs + 1, () => {
          node.requests[piece]!--;
          step(node, { kind: fails() ? 'failed' : 'received', source, piece });
        });
      });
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

  step(nodes[0]!, { kind: 'elsewhere', pieces: noBits(0) });
  const isIncomplete = ({ swarm }: Node) => swarm.left > 0;
  for (; env.nowMs < 600_000 && nodes.some(isIncomplete); env.nowMs++) {
    for (const node of env.nowMs % 1_000 === 0 ? nodes.filter(isIncomplete) : [])
      step(node, { kind: 'tick', peers: node.peers, uploaders: node === nodes[0] ? ['uploader'] : [] });
    for (const action of agenda.get(env.nowMs) ?? []) action();
    agenda.delete(env.nowMs);
  }
  return { ...result, ms: env.nowMs, incomplete: nodes.filter(isIncomplete).length };
}
