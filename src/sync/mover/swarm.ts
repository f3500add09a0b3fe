import { type Backoff, nextBackoffMs } from '../../base/backoff.ts';
import { type Env, sample } from '../../base/env.ts';
import { bitsWhere, hasBit, noBits, setBit } from '../image/bits.ts';

/**
 * Decides which piece of one image to fetch from whom. A node tells each neighbour which pieces it wants. The neighbour
 * offers those that it has passed on least often (stock.ts), so rare pieces spread first without any global knowledge.
 * The machine has no I/O. It changes its state in place, because an image may have tens of thousands of pieces.
 */

const maxNeighbours = 8;
const exchangeAfterMs = 10_000;
/** Enough requests to fill a link with a long delay. */
const uploaderRequests = 6;
/** With fewer pieces under way, a neighbour gets a second request. More would only delay each piece. */
const fewRequests = 4;
const overdueMs = 3_000;
export const stalledMs = 5_000;
const rests: Backoff = { firstMs: 1_000, maxMs: 30_000 };

interface Source {
  readonly isUploader: boolean;
  isNeighbour: boolean;
  isAsked: boolean;
  requests: number;
  usefulMs: number;
  restMs: number;
  restUntilMs: number;
}

export interface Swarm {
  readonly pieces: number;
  readonly missing: Buffer;
  readonly sources: Map<string, Source>;
  readonly underWay: Map<number, { readonly sources: Set<string>; readonly sinceMs: number }>;
  left: number;
  /** Pieces that peers claim to have. The uploader is not asked for them. Null: not known yet. */
  elsewhere: Uint8Array | null;
  /** Nothing has arrived for a while, so these claims no longer count. */
  hasStalled: boolean;
  progressMs: number;
  /** Moving average of the time for one piece. */
  pieceMs: number;
}

export type SwarmEvent =
  | { readonly kind: 'tick'; readonly peers: readonly string[]; readonly uploaders: readonly string[] }
  | { readonly kind: 'elsewhere'; readonly pieces: Uint8Array }
  | { readonly kind: 'offered'; readonly source: string; readonly pieces: readonly number[] }
  | { readonly kind: 'received'; readonly source: string; readonly piece: number }
  /** `piece` is null if the source has not answered `ask`. */
  | { readonly kind: 'failed'; readonly source: string; readonly piece: number | null };

export type SwarmEffect =
  | { readonly kind: 'ask'; readonly source: string; readonly wanted: Buffer }
  | { readonly kind: 'fetch'; readonly source: string; readonly piece: number };

export function startSwarm(pieces: number, missing: ReadonlySet<number>, { nowMs }: Env): Swarm {
  return {
    pieces,
    missing: bitsWhere(pieces, (piece) => missing.has(piece)),
    sources: new Map(),
    underWay: new Map(),
    left: missing.size,
    elsewhere: null,
    hasStalled: false,
    progressMs: nowMs,
    pieceMs: overdueMs,
  };
}

export function isStalled({ underWay, progressMs }: Swarm, nowMs: number): boolean {
  return underWay.size === 0 && nowMs - progressMs > stalledMs;
}

export function stepSwarm(swarm: Swarm, event: SwarmEvent, env: Env): readonly SwarmEffect[] {
  const effects: SwarmEffect[] = [];
  const source = 'source' in event ? swarm.sources.get(event.source) : undefined;
  switch (event.kind) {
    case 'tick':
      updateSources(swarm, event.peers, event.uploaders, env);
      break;
    case 'elsewhere':
      swarm.elsewhere = event.pieces;
      break;
    case 'offered': {
      if (source === undefined) break;
      source.isAsked = false;
      const wanted = wantedFrom(swarm, event.source, env);
      const piece = event.pieces.find((each) => hasBit(wanted, each));
      if (piece !== undefined) effects.push(request(swarm, event.source, source, piece, env));
      // An image that nobody has must not keep the cluster busy.
      else if (isStalled(swarm, env.nowMs))
        source.restUntilMs = env.nowMs + Math.min(rests.maxMs, (env.nowMs - swarm.progressMs) / 10);
      break;
    }
    case 'received':
      swarm.pieceMs += (env.nowMs - (swarm.underWay.get(event.piece)?.sinceMs ?? env.nowMs) - swarm.pieceMs) / 4;
      endRequest(swarm, event.source, event.piece);
      if (hasBit(swarm.missing, event.piece)) swarm.left -= 1;
      setBit(swarm.missing, event.piece, false);
      swarm.progressMs = env.nowMs;
      if (source !== undefined) Object.assign(source, { usefulMs: env.nowMs, restMs: rests.firstMs });
      break;
    case 'failed':
      if (event.piece !== null) endRequest(swarm, event.source, event.piece);
      if (source === undefined) break;
      if (event.piece === null) source.isAsked = false;
      if (env.nowMs < source.restUntilMs) break;
      source.restUntilMs = env.nowMs + source.restMs;
      source.restMs = nextBackoffMs(rests, source.restMs);
      break;
    default:
      event satisfies never;
  }
  return swarm.left === 0 ? [] : [...effects, ...useIdleSources(swarm, env)];
}

function updateSources(swarm: Swarm, peers: readonly string[], uploaders: readonly string[], env: Env): void {
  const { sources } = swarm;
  const present = new Set([...peers, ...uploaders]);
  for (const [name, source] of sources) {
    const isUseless = !source.isUploader && source.requests === 0 && env.nowMs - source.usefulMs > exchangeAfterMs;
    if (isUseless || !present.has(name)) source.isNeighbour = false;
    const isBusy = source.isAsked || source.requests > 0 || (present.has(name) && env.nowMs < source.restUntilMs);
    if (!source.isNeighbour && !isBusy) sources.delete(name);
  }
  const others = peers.filter((name) => sources.get(name)?.isNeighbour !== true);
  for (const name of [...sample(env, others, maxNeighbours - (peers.length - others.length)), ...uploaders]) {
    const fresh = {
      isUploader: uploaders.includes(name),
      isAsked: false,
      requests: 0,
      restMs: rests.firstMs,
      restUntilMs: 0,
    };
    sources.set(name, { ...(sources.get(name) ?? fresh), isNeighbour: true, usefulMs: env.nowMs });
  }
  if (env.nowMs - swarm.progressMs > stalledMs) swarm.hasStalled = true;
}

function useIdleSources(swarm: Swarm, env: Env): readonly SwarmEffect[] {
  const effects: SwarmEffect[] = [];
  for (const [name, source] of swarm.sources) {
    if (!source.isNeighbour || source.isAsked || env.nowMs < source.restUntilMs) continue;
    if (source.isUploader) {
      const elsewhere = swarm.hasStalled ? noBits(0) : swarm.elsewhere;
      for (let piece = 0; elsewhere !== null && piece < swarm.pieces && source.requests < uploaderRequests; piece++) {
        if (!hasBit(swarm.missing, piece) || hasBit(elsewhere, piece) || swarm.underWay.has(piece)) continue;
        effects.push(request(swarm, name, source, piece, env));
      }
    } else if (source.requests < (swarm.underWay.size < fewRequests ? 2 : 1)) {
      const wanted = wantedFrom(swarm, name, env);
      source.isAsked = wanted.some((byte) => byte !== 0);
      if (source.isAsked) effects.push({ kind: 'ask', source: name, wanted });
    }
  }
  return effects;
}

/** A piece that takes much longer than others is requested from a second source. The first answer counts. */
function wantedFrom({ missing, underWay, pieceMs }: Swarm, name: string, { nowMs }: Env): Buffer {
  const wanted = Buffer.from(missing);
  for (const [piece, { sources, sinceMs }] of underWay) {
    if (sources.size > 1 || sources.has(name) || nowMs - sinceMs < Math.max(overdueMs, 3 * pieceMs))
      setBit(wanted, piece, false);
  }
  return wanted;
}

function request({ underWay }: Swarm, name: string, source: Source, piece: number, { nowMs }: Env): SwarmEffect {
  source.requests += 1;
  underWay.set(piece, { sources: (underWay.get(piece)?.sources ?? new Set<string>()).add(name), sinceMs: nowMs });
  return { kind: 'fetch', source: name, piece };
}

function endRequest({ underWay, sources }: Swarm, name: string, piece: number): void {
  const source = sources.get(name);
  if (source !== undefined) source.requests -= 1;
  underWay.get(piece)?.sources.delete(name);
  if (underWay.get(piece)?.sources.size === 0) underWay.delete(piece);
}
