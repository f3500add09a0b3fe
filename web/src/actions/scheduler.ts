import type { ActionAnswer, AppAction, HostsAction } from '../../../src/apps/model/api.ts';
import { Unconfirmed } from './action.ts';
import { get, patienceMs, post, sleep } from './requests.ts';

export type Accepted = Exclude<ActionAnswer, { readonly error: string }>;

/** The scheduler refuses a careful rollback only because it leaves volumes unused. Each line names one. */
export class LeavesVolumes extends Error {}

/** `role` is an app, or `hosts`. Rejects with the refusal of the scheduler. */
export async function sendAction(role: string, action: AppAction | HostsAction): Promise<Accepted> {
  // The agent names the sender itself, except for the token of a host.
  const { name: by } = await get<{ readonly name: string }>('/v1/session');
  for (const endMs = performance.now() + patienceMs; ; await sleep(300)) {
    const answer = await post<ActionAnswer | null>('/v1/wait_action?deadline=15', {
      button: { role, by, ...action },
    });
    if (typeof answer !== 'object' || answer === null)
      throw new Unconfirmed('The scheduler has taken the request, but has not answered it.');
    if (!('error' in answer)) return answer;
    if (answer.unused !== undefined) throw new LeavesVolumes(answer.error);
    if (answer.retry !== true || performance.now() >= endMs) throw new Error(answer.error);
  }
}
