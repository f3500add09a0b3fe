// Finds the app and the process that one word names.

import { appNamed, appsView } from '../../apps/deployment/cluster/requests.ts';
import type { AppView } from '../../apps/model/api.ts';
import { UsageError } from '../../client/exits.ts';
import type { Session } from '../remote/session.ts';

export interface NamedProgram {
  readonly app: AppView;
  /** A process, a job or an instance such as `web.1`. Undefined: the word names only the app. */
  readonly part: string | undefined;
}

/** `word` is APP or APP/PROCESS. In a project folder, it may also be PROCESS, or missing. */
export async function programNamed(
  { cluster, appOr, ownApp }: Session,
  word: string | undefined,
): Promise<NamedProgram> {
  const [head, ...rest] = word?.split('/') ?? [];
  const own = head === undefined || rest.length > 0 ? null : await ownApp();
  const ownView = own === null ? undefined : (await appsView(cluster, own)).apps?.find(({ name }) => name === own);
  const name = await appOr(head);
  const view = await appsView(cluster, name);
  if (ownView === undefined || name === own || !hasProgram(ownView, head ?? ''))
    return { app: appNamed(view, name), part: rest.join('/') || undefined };
  if (view.apps?.some((each) => each.name === name))
    throw new UsageError(`${head} is both an app and a process of ${own}; write ${own}/${head} or ${name}/PROCESS`);
  return { app: ownView, part: head };
}

function hasProgram({ processes, jobs }: AppView, word: string): boolean {
  return ['prepare', ...[...processes, ...jobs].map(({ name }) => name)].includes(word.replace(/\.\d+$/, ''));
}
