import { isObject, type Json, type JsonObject, objectOf } from '../../base/json.ts';
import type { InputResult } from '../../verwalter/round/run-input.ts';
import { timezonesFor } from '../../verwalter/round/timezones.ts';
import type { HostFacts } from '../model/host-facts.ts';
import { type AppsState, appsStateOf } from '../model/state.ts';
import { obeyed } from './obedient-host.ts';

export type RunScheduler = (input: JsonObject) => Promise<InputResult['outcome']>;

export const noApps: AppsState = { apps: {}, hosts: {}, serial: 0 };

/** The rounds of a reaction follow each other closely, so that they meet few jobs. */
const stepMs = 100;
const prefix = '/apps/';
/** Longer than the scheduler waits for a failover, an image or room, and shorter than it waits with optional moves. */
const horizonMs = 50_000;

/** Runs the scheduler on a copy of the leader's input, with hosts that do at once what it says. */
export class Rehearsal {
  /** It has run out of rounds before the schedule was at rest. */
  isCutShort = false;
  readonly firstSchedule: JsonObject;
  readonly first: AppsState;
  readonly #run: RunScheduler;
  readonly #hasTime: () => boolean;
  readonly #hosts: Record<string, HostFacts>;
  readonly #images: Record<string, readonly string[]>;
  #input: JsonObject;
  #schedule: JsonObject;
  #nowMs: number;

  /** The only parent of `input` is the present schedule. */
  constructor(input: JsonObject, run: RunScheduler, hasTime: () => boolean) {
    this.#input = input;
    this.#run = run;
    this.#hasTime = hasTime;
    this.firstSchedule = objectOf(Array.isArray(input.parents) ? input.parents[0] : undefined);
    this.#schedule = this.firstSchedule;
    this.#hosts = { ...(input.hosts as unknown as Readonly<Record<string, HostFacts>>) };
    this.#images = { ...(input.images as Readonly<Record<string, readonly string[]>>) };
    this.#nowMs = Number(input.now);
    this.first = this.state;
  }

  get state(): AppsState {
    return appsStateOf(this.#schedule) ?? noApps;
  }

  drain(host: string): void {
    this.#input = { ...this.#input, drained: { [host]: '', ...objectOf(this.#input.drained) } };
  }

  /** All other hosts find that nothing answers there. If it has led, `successor` leads now. */
  lose(host: string, successor: string): void {
    const input = this.#input;
    const self = [input.current_id ?? input.current_host, { hostname: input.current_host ?? '', liveness: 'alive' }];
    const all = [...Object.entries(objectOf(input.peers)), self as [string, JsonObject]].map(
      ([id, peer]) => [id, objectOf(peer)] as const,
    );
    const leader = input.current_host === host ? successor : String(input.current_host);
    const [leaderId = leader] = all.find(([, each]) => each.hostname === leader && each.liveness !== 'dead') ?? [];
    const peers = all.flatMap(([id, peer]) =>
      id === leaderId ? [] : [[id, peer.hostname === host ? { ...peer, liveness: 'dead' } : peer]],
    );
    this.#input = { ...input, current_host: leader, current_id: leaderId, peers: Object.fromEntries(peers) };
    const standby = this.#hosts[String(input.current_host)]?.standby;
    delete this.#hosts[host];
    delete this.#images[host];
    for (const [name, { apps, ...facts }] of Object.entries(this.#hosts)) {
      const sightings = { ...apps?.sightings, [host]: { presence: 'absent' } } as const;
      this.#hosts[name] = { ...facts, apps: apps && { ...apps, sightings }, ...(name === leader && { standby }) };
    }
  }

  /** Returns the answer to the button. */
  async round(button?: JsonObject): Promise<JsonObject> {
    this.#nowMs += stepMs;
    const parents = [this.#schedule];
    const outcome = await this.#run({
      ...this.#input,
      now: this.#nowMs,
      parents,
      actions: button ? { 1: { button } } : {},
      // The scheduler takes only JSON, which has no undefined fields.
      hosts: JSON.parse(JSON.stringify(this.#hosts)) as Json,
      images: { ...this.#images },
      timezones: timezonesFor(parents, this.#nowMs) ?? {},
    });
    if (!outcome.ok) throw new Error(`the scheduler would fail: ${outcome.error}`);
    this.#schedule = outcome.data;
    const applied = { schedule: outcome.data, state: this.state, first: this.first, nowMs: this.#nowMs };
    for (const [name, facts] of Object.entries(this.#hosts))
      if (facts.apps) this.#hosts[name] = { ...facts, apps: obeyed(name, facts.apps, applied) };
    this.#fetchImages();
    const answer = outcome.answers[1];
    return isObject(answer) ? answer : {};
  }

  /** Runs rounds until `isDone`, or until nothing changes and nothing is due soon. */
  async settle(isDone = (): boolean => false): Promise<void> {
    const endMs = this.#nowMs + horizonMs;
    for (let last = ''; !isDone();) {
      this.isCutShort ||= !this.#hasTime();
      if (this.isCutShort) return;
      await this.round();
      const { wake, ...state } = this.state;
      const text = JSON.stringify(state);
      if (text === last && (wake === undefined || wake > endMs)) return;
      if (text === last) this.#nowMs = Math.max(this.#nowMs, wake ?? 0);
      last = text;
    }
  }

  /** A host gets the images that it needs, unless it refuses them or no living host has them. */
  #fetchImages(): void {
    const { apps, images } = this.state;
    const existing = [...new Set(Object.values(this.#images).flat())];
    for (const [host, { apps: facts }] of Object.entries(this.#hosts)) {
      const needs = (app: string): boolean =>
        images === undefined ||
        images.awaited[app]?.[host] !== undefined ||
        Object.values(apps[app]?.identities ?? {}).some((each) => each.host === host || each.moving?.to === host);

      const fetched = existing.filter((path) => {
        const key = path.slice(prefix.length);
        return path.startsWith(prefix) && needs(key.split('/')[0] ?? '') && !facts?.refused_images[key];
      });
      if (facts) this.#images[host] = [...new Set([...(this.#images[host] ?? []), ...fetched])];
    }
  }
}
