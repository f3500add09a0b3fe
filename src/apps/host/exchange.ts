import { errorText } from '../../base/error-text.ts';
import type { JsonObject } from '../../base/json.ts';
import { precedingLevel } from '../../formats/preceding.ts';
import { route } from '../../http/implement.ts';
import { askPeer } from '../../http/peers/ask-peer.ts';
import { type PeerClient, PeerError } from '../../http/peers/peer-http.ts';
import { json, problem, type Route } from '../../http/route.ts';
import type { Peers } from '../../verwalter/ports.ts';
import type { HostFacts } from '../model/host-facts.ts';
import { hostContract as contract } from './contract.ts';

export interface ExchangeOptions {
  readonly peers: Pick<Peers, 'self' | 'members' | 'leadership'>;
  readonly http: Pick<PeerClient, 'postJson'>;
  /** The facts of a host with apps have changed. */
  readonly onChange: () => void;
  /** A request to this leader has ended. */
  readonly onSent?: (leaderId: string, error: string | null) => void;
}

const timeoutMs = 2_000;
const retryMs = 1_000;
/** Repairs the leader's copy if a request that had timed out has overtaken a later one. */
const repeatMs = 60_000;

function withoutSnapshots(facts: JsonObject): string {
  return JSON.stringify(facts, (key, value) => (key === 'snapshots' || key === 'replicas' ? undefined : value));
}

/** Each host sends its facts to the leader when they or the leadership change. The leader keeps them in memory. */
export class FactExchange {
  readonly #options: ExchangeOptions;
  readonly #received = new Map<string, { readonly epoch: number; readonly text: string; readonly facts: JsonObject }>();
  #own: HostFacts | null = null;
  #sent = { key: '', untilMs: 0 };
  #isSending = false;

  readonly route: Route = route(contract, 'POST /v1/peer/host', ({ body: { id, epoch, facts } }) => {
    if (!this.#options.peers.members().some((member) => member.id === id)) return problem(409, `${id} is not a member`);
    this.#take(id, epoch, JSON.stringify(facts));
    return json({});
  });

  constructor(options: ExchangeOptions) {
    this.#options = options;
  }

  /** By hostname. Omits dead hosts and facts from an earlier leadership. */
  all(): Readonly<Record<string, JsonObject>> {
    const { peers } = this.#options;
    const { epoch } = peers.leadership();
    const alive = [peers.self, ...peers.members().filter(({ liveness }) => liveness !== 'dead')];
    return Object.fromEntries(
      alive.flatMap(({ id, hostname }) => {
        const found = this.#received.get(id);
        return found?.epoch === epoch ? [[hostname, found.facts]] : [];
      }),
    );
  }

  publish(facts: HostFacts): void {
    this.#own = facts;
    void this.#send();
  }

  stop(): void {
    this.#own = null;
  }

  #take(id: string, epoch: number, text: string): void {
    const before = this.#received.get(id);
    if (before?.epoch === epoch && before.text === text) return;
    const facts: JsonObject = JSON.parse(text);
    this.#received.set(id, { epoch, text, facts });
    // The next regular round is early enough for these, and they change every few seconds.
    const isRoutine = before?.epoch === epoch && withoutSnapshots(before.facts) === withoutSnapshots(facts);
    if (facts.apps !== undefined && !isRoutine) this.#options.onChange();
  }

  async #send(): Promise<void> {
    const { peers, http } = this.#options;
    const leadership = peers.leadership();
    const { epoch } = leadership;
    const facts = this.#own;
    if (facts === null) return;
    const text = JSON.stringify(facts);
    if (leadership.role === 'leader') this.#take(peers.self.id, epoch, text);
    if (leadership.role !== 'follower' || this.#isSending) return;
    const key = `${epoch} ${leadership.leaderId} ${text}`;
    if (key === this.#sent.key && performance.now() < this.#sent.untilMs) return;
    const { addr } = peers.members().find(({ id }) => id === leadership.leaderId) ?? {};
    if (addr === undefined) return;
    this.#isSending = true;
    const sent = { ...facts, apps: facts.apps && { ...facts.apps, ...precedingLevel } };
    const request = { addr, body: { id: peers.self.id, epoch, facts: sent }, timeoutMs, maxBytes: 4096 };
    const failure = await askPeer(http, contract, 'POST /v1/peer/host', request).then(
      () => null,
      (cause: Error) => cause,
    );
    // A refusal is an answer, and another leader would give the same.
    const isReached = failure === null || (failure instanceof PeerError && failure.status !== null);
    this.#options.onSent?.(
      leadership.leaderId,
      isReached ? null : `the leader at ${addr} cannot be reached: ${errorText(failure)}`,
    );
    const pauseMs = failure === null ? repeatMs : retryMs;
    this.#isSending = false;
    this.#sent = { key, untilMs: performance.now() + pauseMs };
    // A host at rest does not publish often enough to repeat a failed request.
    if (pauseMs === retryMs) setTimeout(() => void this.#send(), retryMs + 1).unref();
    if (this.#own !== facts) await this.#send();
  }
}
