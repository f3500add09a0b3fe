import { messageOf } from './programs.ts';
import { type Aim, type BenchRow, benchRow, median, type OwnFigure } from './row.ts';

/**
 * Measurements of the programs that a benchmark compares with. A program that is missing or fails does not affect the
 * others: it is left out of the following rounds, and its rows say why.
 */
export class Peers<Value = number> {
  readonly #values = new Map<string, Value[]>();
  readonly #failures = new Map<string, string>();

  /** Adds the result of `work` to the measurements of this program. */
  async measure(name: string, work: () => Value | Promise<Value>): Promise<void> {
    const value = await this.attempt(name, work);
    if (value !== undefined) this.#values.set(name, [...this.values(name), value]);
  }

  /** Does something else with this program, such as starting it. Undefined if it has failed, now or before. */
  async attempt<Result>(name: string, work: () => Result | Promise<Result>): Promise<Result | undefined> {
    if (this.#failures.has(name)) return undefined;
    try {
      return await work();
    } catch (error) {
      this.#failures.set(name, messageOf(error));
      return undefined;
    }
  }

  values(name: string): readonly Value[] {
    return this.#values.get(name) ?? [];
  }

  /** Compares a figure with the median of the program's measurements. `label`: how the row names the program. */
  row(own: OwnFigure, name: string, of: (value: Value) => number, aim?: Aim, label = name): BenchRow {
    const failure = this.#failures.get(name);
    return failure === undefined
      ? benchRow({ ...own, peer: label, peerValue: median(this.values(name).map(of)) }, aim)
      : benchRow({ ...own, peer: label, failure }, aim);
  }
}

export function itself(value: number): number {
  return value;
}
