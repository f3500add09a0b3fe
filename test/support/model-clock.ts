import pLimit from 'p-limit';
import type { WaitClock } from '../../src/client/clock.ts';
import type { ModelCluster } from './model-cluster.ts';

/** Lets one second of the model pass, and returns the scheduler's answer to the button. */
export type Step = (button?: object) => Promise<unknown>;

const stepMs = 1_000;

/** The time of a model cluster. It passes only when a command sleeps or sends an action, however slow the machine is. */
export class ModelClock implements WaitClock {
  readonly #model: Pick<ModelCluster, 'nowMs'>;
  readonly #step: Step;
  /** A command may wait for several things at once, but rounds must not overlap. */
  readonly #inTurn = pLimit(1);
  /** The end of the last sleep, which may lie between two rounds. */
  #wokenMs = 0;

  constructor(model: Pick<ModelCluster, 'nowMs'>, step: Step) {
    this.#model = model;
    this.#step = step;
  }

  nowMs(): number {
    return Math.max(this.#model.nowMs, this.#wokenMs);
  }

  wallMs(): number {
    return this.nowMs();
  }

  sleep(ms: number): Promise<void> {
    const endMs = this.nowMs() + ms;
    return this.#inTurn(async () => {
      while (this.#model.nowMs + stepMs <= endMs) await this.#step();
      this.#wokenMs = Math.max(this.#wokenMs, endMs);
    });
  }

  press(button: object): Promise<unknown> {
    return this.#inTurn(() => this.#step(button));
  }
}
