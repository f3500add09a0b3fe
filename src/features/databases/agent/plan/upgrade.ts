// The checks before an upgrade. They change nothing.

import { possibleLosses } from '../../../../apps/deployment/cluster/written.ts';
import type { Session } from '../../../../apps/deployment/session.ts';
import { ask as askAgent } from '../../../../client/call.ts';
import { isEntry, titleOf } from '../../engines.ts';
import { copiedVolumes, copiesOf, spaceShortage, withoutCopies } from '../../upgrade.ts';
import { sharesVolume, versionRefusal, versionStep } from '../../versions.ts';
import type { Change } from '../change.ts';
import { ask, type Server, ToolFailure } from '../server.ts';
import type { Upgrade } from '../upgrade.ts';
import { leftovers } from './leftovers.ts';
import type { Plan } from './plan.ts';

/** The host measures its folders for the answer. */
const diskMs = 120_000;

/** Throws a refusal, and reports warnings. */
export async function checkUpgrade(plan: Plan, server: Server): Promise<Omit<Upgrade, keyof Change>> {
  const { session, from, to, release } = plan;
  const { app, cluster, report } = session;
  const refusal =
    refusalOf(plan) ??
    copyRefusal(plan) ??
    (await exportRefusal(session, server)) ??
    (await spaceRefusal(session, server));
  if (refusal !== null) throw new Error(`${refusal}\nNothing was changed.`);
  const taken = await leftovers(plan);
  const clients = Object.entries({ ...release.processes, ...release.jobs }).filter(
    ([, { pulled }]) => pulled !== undefined && pulled.split('@')[0] === from.process.pulled?.split('@')[0],
  );
  for (const [name] of clients.filter(([each]) => each !== from.name))
    report.warn(
      `${name} keeps the image of ${titleOf(from.facts)}, whose tools may refuse the new server. Deploy it with the new image afterwards.`,
    );
  for (const text of await possibleLosses(cluster, app, 'the upgrade')) report.warn(text);
  return {
    host: server.host,
    leftovers: taken.map(({ name }) => name),
    copied: copiedVolumes(release, to),
    isProtected: copiesOf(from.view, from.process.volumes).some(({ state }) => state === 'current'),
  };
}

function refusalOf({ from, to, release }: Plan): string | null {
  if (
    isEntry(from.facts) !== isEntry(to.facts) ||
    from.engine.family !== to.engine.family ||
    versionStep(from.facts, to.facts) < 0
  )
    return (
      versionRefusal(from.app, from.release, release, from.process.volumes) ??
      `${from.title} cannot become ${titleOf(to.facts)}`
    );
  if (!sharesVolume(from.process, to.process)) return null;
  const version = to.facts.version ?? 'new';
  return `${titleOf(to.facts)} needs a volume of its own, so that the old data stays. In the project, give ${from.name} the volume "${from.name}-${version.replace('.', '-')}" at ${to.engine.dataPath(version)} in place of "${from.process.volumes[0]}", and run this again.`;
}

/** The upgrade would wait in vain for the copy of the new volume, while the app is stopped. */
function copyRefusal({ from, to, release }: Plan): string | null {
  if (copiedVolumes(release, to).length === 0) return null;
  const late = copiesOf(from.view, from.process.volumes).find(({ state }) => state === 'behind');
  return late === undefined
    ? null
    : `the copy of ${from.title} on ${late.host} is behind${late.problem ? `: ${late.problem}` : ''}. ${withoutCopies}`;
}

/** The export checks this again, but by then the app is stopped. */
async function exportRefusal({ report }: Session, server: Server): Promise<string | null> {
  return ask(server, 'exportable').then(
    (said) => {
      for (const line of said.match(/.+/g) ?? []) report.warn(line);
      return null;
    },
    (error: Error) => (error instanceof ToolFailure ? error.message : Promise.reject(error)),
  );
}

async function spaceRefusal({ cluster, report }: Session, server: Server): Promise<string | null> {
  const { host } = server;
  const space = await ask(server, 'space');
  const shortage = spaceShortage(space, host);
  if (shortage === null) return null;
  const reply = await askAgent(cluster, 'GET /v1/disk', { query: { host }, timeoutMs: diskMs });
  const pool = reply.ok ? reply.value.hosts[host]?.pool : undefined;
  if (typeof pool === 'object') return spaceShortage(space, host, pool.growthBytes);
  // A person who is limited to some apps may not ask.
  report.warn(`It is not known whether the pool can grow, and ${shortage}`);
  return null;
}
