// Asks the scheduler for the stop that a backup without snapshots needs. apps/backups.lua answers.
import { randomUUID } from 'node:crypto';
import type { AppsState } from '../../apps/model/state.ts';
import type { StopRequest } from '../../apps/model/volume-state.ts';
import { type Containers, containersOf } from '../../apps/storage/model/users.ts';

/** The task cannot run now, and nothing is wrong. */
export class MustWait extends Error {}

export interface Stop extends Containers {
  /** Aborts with a `MustWait` when the scheduler needs the volumes. */
  readonly revoked: AbortSignal;
  /** Call it once the containers can start again. */
  end(): void;
}

export interface StopsOptions {
  readonly state: () => AppsState | null;
  /** Aborts when the agent stops. */
  readonly signal: AbortSignal;
  /** `request` has changed. */
  readonly onChange: () => void;
}

/** A scheduler that fails must not hold up the other tasks of the runner. */
const answerMs = 15_000;

/** The runner does one task at a time, so a host has at most one request. */
export class Stops {
  /** Part of the host's facts. */
  request: StopRequest | undefined;
  readonly #options: StopsOptions;
  #follow = (): void => {};

  constructor(options: StopsOptions) {
    this.#options = options;
  }

  /** Must be called after each change of the schedule. */
  follow(): void {
    this.#follow();
  }

  /** Rejects with a `MustWait` unless the users of these volumes may stop now. */
  async obtain(app: string, volumes: readonly string[]): Promise<Stop> {
    const { state, signal, onChange } = this.#options;
    const revocation = new AbortController();
    const revoke = (obstacle: string): void =>
      revocation.abort(new MustWait(`a backup without snapshots needs a stop, and ${obstacle}`));
    const end = (): void => {
      [this.request, this.#follow] = [undefined, () => {}];
      onChange();
    };
    const request = { app, volumes, token: randomUUID() };
    let timer: NodeJS.Timeout | undefined;
    let isGranted = false;
    const stopWaiting = (): void => revoke('the agent stops');
    await new Promise<unknown>((resolve) => {
      timer = setTimeout(() => revoke('the scheduler does not answer'), answerMs);
      revocation.signal.addEventListener('abort', resolve);
      signal.addEventListener('abort', stopWaiting);
      if (signal.aborted) stopWaiting();
      this.#follow = () => {
        const stops = Object.values(state()?.apps[app]?.backup_stops ?? {});
        const answer = stops.find(({ token }) => token === request.token);
        if (answer?.obstacle !== undefined) revoke(answer.obstacle);
        else if (answer === undefined && isGranted) revoke('the scheduler has ended it');
        isGranted ||= answer !== undefined;
        if (isGranted) resolve(null);
      };
      this.request = request;
      onChange();
    });
    clearTimeout(timer);
    signal.removeEventListener('abort', stopWaiting);
    if (revocation.signal.aborted) end();
    revocation.signal.throwIfAborted();
    return { ...containersOf(state()?.apps[app], volumes), revoked: revocation.signal, end };
  }
}
