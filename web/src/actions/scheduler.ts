import type { ActionAnswer, AppAction, HostsAction } from '../../../src/apps/model/api.ts';
import { Unconfirmed } from './action.ts';
import { get, patienceMs, post, sleep } from './requests.ts';

export type Accepted = Exclude<ActionAnswer, { readonly error: string }>;

/** The scheduler refuses a careful rollback only because it leaves volumes unused. Each line names one. */
export class LeavesVolumes extends Error {}

/** A lost host may still write to a volume of the action. */
export class HostMayRun extends Error {
  readonly host: string;

  constructor(message: string, host: string) {
    super(message);
    this.host = host;
  }
}

/** `role` is an app, or `hosts`. Rejects with the refusal of the scheduler. */
export async function sendAction(role: string, action: AppAction | HostsAction): Promise<Accepted> {
  // The agent names the sender itself, except for the token of a host.
  const { name: by } = await get('GET /v1/session');
  for (const endMs = performance.now() + patienceMs; ; await sleep(300)) {
    const answer: unknown = await post('POST /v1/wait_action', {
      query: { deadline: 15 },
      body: { button: { role, by, ...action } },
    });
    if (!isActionAnswer(answer)) throw new Unconfirmed('The scheduler has taken the request, but has not answered it.');
    if (!('error' in answer)) return answer;
    if (answer.unused !== undefined) throw new LeavesVolumes(answer.error);
    if (answer.code === 'may-run' && answer.host !== undefined) throw new HostMayRun(answer.error, answer.host);
    if (answer.retry !== true || performance.now() >= endMs) throw new Error(answer.error, { cause: answer.code });
  }
}

/** The endpoint passes on the JSON of any scheduler. That of the apps answers with an object, or not at all. */
function isActionAnswer(answer: unknown): answer is ActionAnswer {
  return typeof answer === 'object' && answer !== null;
}
