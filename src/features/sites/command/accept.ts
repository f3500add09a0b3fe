// `sites accept` and `sites refuse`, and the lines of `sites list` about standbys.

import { limitsText, type StandbysView, standbyText } from '../../../apps/model/standby-view.ts';
import { askSecret } from '../../../cli/host/setup/ask.ts';
import type { Session } from '../../../cli/remote/session.ts';
import { call, callOrNull } from '../../../client/call.ts';
import { clockOf } from '../../../client/clock.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { exits, UsageError } from '../../../client/exits.ts';
import { poll } from '../../../client/poll.ts';
import type { BodyOf } from '../../../http/endpoint.ts';

export interface AcceptOptions {
  readonly askKey?: true;
  readonly newKey?: true;
  readonly printKey?: true;
  readonly apps?: readonly string[] | 'all';
  readonly space?: number | 'none';
  readonly mbit?: number | 'none';
}

/** The site that dials tries every 5 s. */
const connectMs = 20_000;

/** Null: no leader answers, or the user may not see them. */
export async function standbysOf(cluster: Pick<Cluster, 'get' | 'clock'>): Promise<StandbysView | null> {
  return callOrNull(cluster, 'GET /v1/standby');
}

export function standbyLines(view: StandbysView | null, nowMs: number): readonly string[] {
  const lines = [
    ...(view?.partners ?? []).map(
      (each) => `Standbys with ${each.site}: ${limitsText(each)}. ${each.problem ?? 'It is connected.'}`,
    ),
    ...Object.entries(view?.apps ?? {}).map(([app, each]) => `  ${app}: ${standbyText(each, nowMs)}`),
  ];
  return lines.length === 0 ? [] : ['', ...lines];
}

export async function accept({ cluster, print }: Session, site: string, options: AcceptOptions): Promise<number> {
  const { askKey, newKey, printKey, apps, space, mbit } = options;
  const key = askKey && (await askSecret(`Key that ${site} has printed: `)).trim();
  if (key !== undefined && !/^[0-9a-f]{64}$/.test(key))
    throw new UsageError(
      `the key has 64 hex digits. "stellwerk sites accept" has printed it in ${site}, and prints it again with --print-key`,
    );
  if (printKey && !(await standbysOf(cluster))?.partners.some((each) => each.site === site))
    throw new Error(`this site has not accepted ${site}, or has no leader. To accept it, leave out --print-key`);
  const body: BodyOf<'POST /v1/standby'> = {
    ...{ site, key, newKey, showKey: printKey },
    ...{
      apps: apps === 'all' ? null : apps,
      spaceBytes: space === 'none' ? null : space,
      mbit: mbit === 'none' ? null : mbit,
    },
  };
  const answer = await call(cluster, 'POST /v1/standby', { body });
  if (answer.here === undefined) throw new Error(`the agent has not accepted ${site}`);
  const headline = `This site accepts ${site}: ${limitsText(answer)}.`;
  if (answer.key !== undefined) {
    const steps = [
      `${headline} In ${site}, run:`,
      '',
      `  stellwerk sites accept ${answer.here} --ask-key`,
      '',
      'It asks for this key; keep it secret:',
      '',
      `  ${answer.key}`,
    ];
    print(answer, ...(printKey ? [answer.key] : steps));
    return exits.fine;
  }
  const look = async () => (await standbysOf(cluster))?.partners.find((each) => each.site === site);
  const partner = await poll(clockOf(cluster), key === undefined ? 0 : connectMs, look, (now) => now?.problem === null);
  const problem = partner === undefined ? 'No leader answers here.' : partner.problem;
  print(
    { ...answer, problem },
    `${headline} ${problem ?? `It is connected.${askKey ? ` An app of this site gets its standby with this line in stellwerk.yaml:  standby: ${site}` : ''}`}`,
  );
  return key !== undefined && problem !== null ? exits.partly : exits.fine;
}

export async function refuse({ cluster, print }: Session, site: string): Promise<number> {
  const apps = Object.entries((await standbysOf(cluster))?.apps ?? {}).filter(([, each]) => each.site === site);
  await call(cluster, 'POST /v1/standby', { body: { site, remove: true } });
  print(
    { site, refused: true },
    `This site no longer accepts ${site}.`,
    ...apps.map(([app, { role, isServing }]) =>
      role === 'active'
        ? `  ${app} keeps running here, but its standby gets nothing new. Remove standby from its stellwerk.yaml, and deploy.`
        : `  The copy of ${app} stays. ${isServing ? `To delete it:  stellwerk apps remove ${app} --volumes` : 'It may be the only one.'}`,
    ),
  );
  return exits.fine;
}
