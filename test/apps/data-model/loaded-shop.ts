// The included scheduler with hosts that measure a given load with the agent's own meter.
import { localInstances } from '../../../src/apps/host/containers.ts';
import { LoadMeter } from '../../../src/apps/host/load/meter.ts';
import type { OwnMetric } from '../../../src/native/scanner.ts';
import { Shop } from '../scheduled.ts';

const scanMs = 2_000;

export class LoadedShop extends Shop {
  /** Requests per second for web, on all routers together. */
  rate = 0;
  /** The cores that all instances of a process use together. */
  cores = 0;
  /** What each instance reports as queue_length. Null: the scrape fails. */
  queue: number | null = null;
  /** These hosts have not reported to the leader. */
  readonly silent = new Set<string>();
  readonly meters = new Map<string, LoadMeter>();
  rounds = 0;
  schedules = 0;
  /** Called after each round. */
  check: () => void = () => {};
  readonly #micros = new Map<string, number>();
  #lastInput = '';

  get texts(): string[] {
    return (this.state.apps.shop?.adjustments ?? []).map(({ text }) => text).reverse();
  }

  count(process = 'web'): number {
    return this.hostsOf(process).length;
  }

  override input(buttons: readonly object[]) {
    const input = super.input(buttons);
    const hosts = Object.entries(input.hosts ?? {}).filter(([name]) => !this.silent.has(name));
    return { ...input, hosts: Object.fromEntries(hosts) };
  }

  override async round(...buttons: readonly object[]) {
    const before = JSON.stringify(this.parents);
    const answers = await super.round(...buttons);
    this.rounds++;
    if (JSON.stringify(this.parents) !== before) this.schedules++;
    this.check();
    return answers;
  }

  /** As on a leader, a round runs only if its input has changed or its `wake` has come. */
  async play(seconds: number): Promise<void> {
    for (const endMs = this.nowMs + seconds * 1000; this.nowMs < endMs;) {
      this.nowMs += scanMs;
      this.#measure();
      const input = JSON.stringify({ ...this.input([]), now: 0 });
      if (input === this.#lastInput && (this.state.wake ?? Number.POSITIVE_INFINITY) > this.nowMs) continue;
      this.#lastInput = input;
      // A round of the model takes a second.
      this.nowMs -= 1_000;
      await this.round();
    }
  }

  #measure(): void {
    const living = [...this.hosts].filter(([, { isDead }]) => !isDead);
    for (const [name, host] of living) {
      const meter = this.meters.get(name) ?? new LoadMeter();
      this.meters.set(name, meter);
      meter.follow(this.state);
      const locals = localInstances(this.state, name);
      for (const { name, instance } of locals) {
        const used = (this.cores * scanMs * 1000) / Math.max(1, this.count(instance.process));
        this.#micros.set(name, (this.#micros.get(name) ?? 0) + used);
      }
      const scraped = locals.flatMap(({ instance: { process, index } }): OwnMetric[] => {
        const labels = { app: 'shop', process, index: String(index) };
        const series = { group: 'scraped.gauge', name: 'scraped.queue_length', kind: 'float', labels } as const;
        return this.queue === null ? [] : [{ ...series, value: this.queue }];
      });
      meter.sample(
        {
          locals,
          requests: (_app, _process, fromMs, toMs) => (this.rate * (toMs - fromMs)) / 1000 / living.length,
          cpuMicros: (_, instance) => this.#micros.get(instance),
          scraped,
        },
        this.nowMs,
      );
      host.more = { ...host.more, load: meter.facts() };
    }
  }
}
