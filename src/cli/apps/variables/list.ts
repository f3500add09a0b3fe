import { keptRelease, releaseIn } from '../../../apps/deployment/cluster/kept-release.ts';
import { ownRights } from '../../../apps/deployment/cluster/requests.ts';
import { call } from '../../../client/call.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { exits } from '../../../client/exits.ts';
import { patient } from '../../../client/patient.ts';
import { suggestion } from '../../../config/suggest.ts';
import { mayAct } from '../../../http/access/rights.ts';
import type { Session } from '../../remote/session.ts';
import { programNamed } from '../program-name.ts';
import { variablesOf } from './environment.ts';
import { pendingLines, variableLines } from './text.ts';

/** The agent may have to ask two other hosts for the images. */
const readMs = 30_000;

/** Returns the exit code. */
export async function listVariables(
  session: Session,
  word: string | undefined,
  wanted: number | undefined,
): Promise<number> {
  const { cluster, print } = session;
  const { app, part } = await programNamed(session, word);
  const { number } = releaseIn(app, wanted);
  const showsValues = await mayActOn(cluster, app.name);
  const [view, release] = await Promise.all([
    call(patient(cluster), showsValues ? 'GET /v1/apps/:app/variables/values' : 'GET /v1/apps/:app/variables', {
      params: { app: app.name },
      query: { release: number },
      timeoutMs: readMs,
    }),
    keptRelease(cluster, app.name, number),
  ]);
  const only = part?.replace(/\.\d+$/, '');
  if (only !== undefined && !view.programs.includes(only))
    throw new Error(`${app.name} r${number} has no process or job "${only}"${suggestion(only, view.programs)}`);
  const programs = only === undefined ? view.programs.toSorted() : [only];
  const isUndecided = number !== app.release && release.routes.length > 0;
  const about = view.about ?? (isUndecided ? { STELLWERK_URL: null } : {});
  const ports = Object.fromEntries(app.processes.map(({ name, door }) => [name, door]));
  const variables = variablesOf({ release, variables: view.variables, about, ports, showsValues }, only);
  const unread = view.unread.filter((name) => programs.includes(name));
  print(
    { app: app.name, release: number, programs, variables, unread },
    ...(programs.length === 0
      ? [`${app.name} r${number} has only static files, so it has no variables.`]
      : [`${app.name} r${number}: ${programs.join(', ')}`, ...variableLines(variables, programs, showsValues)]),
    ...(unread.length === 0 ? [] : [`The list is incomplete, because no host has the image of ${unread.join(', ')}.`]),
    ...(number === app.release ? pendingLines(view.secrets) : []),
    ...(showsValues ? [] : [`The values need the right to act on ${app.name}.`]),
  );
  return unread.length === 0 ? exits.fine : exits.partly;
}

/** Asking for the values without the right would leave a refusal in the audit log. */
async function mayActOn(cluster: Pick<Cluster, 'get' | 'clock'>, app: string): Promise<boolean> {
  const { role, schedulerRoles } = await ownRights(cluster);
  return role !== null && mayAct({ role, schedulerRoles }, app);
}
