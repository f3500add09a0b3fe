import type { AppFacts } from '../../model/host-facts.ts';
import type { AppState, AppsState } from '../../model/state.ts';
import type { Router } from '../../router/api.ts';
import { Rises } from './rises.ts';
import { Sampler } from './sampler.ts';

/** What the answers of the instances tell about them. */
export class Feedback {
  readonly #router: Pick<Router, 'requests' | 'takeAnswers' | 'sample'>;
  readonly #sampler = new Sampler();
  readonly #rises = new Rises(Date.now());
  /** The sampler needs other doors than those that `follow` has returned. */
  needsDoors = false;
  facts: Pick<AppFacts, 'comparisons' | 'rises' | 'cut_off'> = {};

  constructor(router: Pick<Router, 'requests' | 'takeAnswers' | 'sample'>) {
    this.#router = router;
  }

  /** Returns the doors that lead samples of the requests to single instances. */
  follow(state: AppsState | null, dead: ReadonlyMap<string, number>): ReturnType<Sampler['doors']> {
    this.needsDoors = false;
    this.#sampler.follow(state, dead);
    return this.#sampler.doors();
  }

  /** The router sends samples only while the tree has their doors. */
  route(hasDoors: boolean): void {
    this.#router.sample(hasDoors ? this.#sampler.files() : []);
  }

  /** Returns true if the doors have to change. */
  measure(state: AppsState | null, nowMs: number, isCutOff: (app: AppState) => boolean): boolean {
    const hasChanged = this.#sampler.step(this.#router.takeAnswers, nowMs);
    this.needsDoors ||= hasChanged;
    const rises = this.#rises.measure(state, this.#router.requests, nowMs, isCutOff);
    this.facts = { comparisons: this.#sampler.facts(), rises, cut_off: this.#rises.cutOff() };
    return hasChanged;
  }
}
