import type { Probe } from './probe.ts';

export interface CheckTarget extends Probe {
  readonly pid: number;
  /** Its door is open, so it has passed a check of an earlier agent. */
  readonly isOpen: boolean;
}

export interface CheckResult {
  readonly hasPassed: boolean;
  /** In a row. */
  readonly failures: number;
  readonly problem: string | null;
  readonly ms: number;
}

interface Entry {
  readonly target: CheckTarget;
  result: CheckResult;
  timer?: NodeJS.Timeout;
}

const firstPeriodMs = 250;
const periodMs = 2_000;

/** Checks the instances of this host periodically. */
export class Checker {
  readonly #entries = new Map<string, Entry>();
  readonly #probe: (target: Probe) => Promise<string | null>;
  readonly #onChange: () => void;

  constructor(probe: (target: Probe) => Promise<string | null>, onChange: () => void) {
    this.#probe = probe;
    this.#onChange = onChange;
  }

  /** Replaces the set of containers. A restarted program begins without results. */
  watch(targets: ReadonlyMap<string, CheckTarget>): void {
    for (const [name, { target, timer }] of this.#entries) {
      const next = targets.get(name);
      if (next?.pid === target.pid && next.port === target.port && next.domain === target.domain) continue;
      clearTimeout(timer);
      this.#entries.delete(name);
    }
    for (const [name, target] of targets) {
      if (this.#entries.has(name)) continue;
      const entry = { target, result: { hasPassed: target.isOpen, failures: 0, problem: null, ms: 0 } };
      this.#entries.set(name, entry);
      void this.#check(name, entry);
    }
  }

  result(name: string): CheckResult | undefined {
    return this.#entries.get(name)?.result;
  }

  async #check(name: string, entry: Entry): Promise<void> {
    const startMs = performance.now();
    const problem = await this.#probe(entry.target).catch((error: Error) => error.message);
    if (this.#entries.get(name) !== entry) return;
    const before = entry.result;
    const hasPassed = before.hasPassed || problem === null;
    entry.result = {
      hasPassed,
      failures: problem === null ? 0 : before.failures + 1,
      problem,
      ms: performance.now() - startMs,
    };
    entry.timer = setTimeout(() => void this.#check(name, entry), hasPassed ? periodMs : firstPeriodMs).unref();
    if (hasPassed !== before.hasPassed || problem !== before.problem) this.#onChange();
  }
}
