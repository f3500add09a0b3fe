// The program `deploy` of the builder: gets the source, and then deploys it as the command would.

import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { Socket } from 'node:net';
import { join, resolve } from 'node:path';
import { unsent } from '../../../apps/deployment/check/decide.ts';
import { deploy } from '../../../apps/deployment/deploy.ts';
import { exitOfFailure } from '../../../apps/deployment/failure.ts';
import { Report } from '../../../apps/deployment/report.ts';
import { stageOf } from '../../../apps/model/stages.ts';
import { BuildCache } from '../../../apps/project/cache.ts';
import type { ProjectSource } from '../../../apps/project/deploy-request.ts';
import { ManifestError } from '../../../apps/project/failure.ts';
import { writeRecipe } from '../../../apps/project/recipe.ts';
import { errorText } from '../../../base/error-text.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { openTunnel } from '../../../client/ssh-tunnel.ts';
import type { UpdateOrder } from '../api.ts';
import { taskFolder } from '../folders.ts';
import { replacementRefusal, versionsInUse } from '../kept/in-use.ts';
import { unpackProject } from '../kept/packed.ts';
import { type DeployOrder, orderSchema, type StoredValue } from '../messages.ts';
import { listingOf } from '../source/entries.ts';
import type { Surroundings } from '../source/header.ts';
import { disagreementText, readingOf } from '../source/reading.ts';
import { wholePlacesOf } from '../source/select.ts';
import { presentEntries, unpackSource } from '../source/unpack.ts';
import { apiFd } from '../task.ts';
import { type AgentLines, agentLines } from './agent-lines.ts';
import { type CheckedOut, checkOut, type Gap, gapsAt, gapsText, removeRepository } from './checkout.ts';
import { commitHint, commitRefusal } from './commit-checks.ts';
import { connectionsOver } from './connections.ts';
import { writeKept } from './kept-source.ts';

type Given = Surroundings & Pick<CheckedOut, 'gaps'> & Pick<ProjectSource, 'owners'>;

class LacksContent extends Error {}

function requireNone(gaps: readonly Gap[]): void {
  const text = gapsText(gaps);
  if (text !== null) throw new LacksContent(unsent(text));
}

export async function runDeployTask(): Promise<number> {
  // A step that prints faster than the agent reads must wait. Node.js would keep its lines in memory.
  (process.stdout as unknown as { _handle: { setBlocking(isOn: boolean): void } })._handle.setBlocking(true);
  const lines = agentLines(process.stdin, (text) => void process.stdout.write(text));
  const tunnel = openTunnel(new Socket({ fd: apiFd, readable: true, writable: true }));
  tunnel.catch(() => {});
  let isCommit = false;
  let gaps: readonly Gap[] = [];
  try {
    const order = await lines.next(orderSchema);
    isCommit = order.source.kind === 'commit';
    const sources = join(taskFolder('workspace'), 'source');
    const given = order.update ? sourceOfUpdate(order.update) : await sourceOf(order, sources, lines);
    gaps = given.gaps;
    const folder = resolve(sources, given.folder);
    process.chdir(folder);
    const report = new Report(lines.sink(order.options.isInteractive === true, given.answers));
    const connections = connectionsOver(await tunnel, order, process.cwd(), report);
    const source = sourceWith(given, order, await connections.clusterAt(order.host));
    if (order.update)
      return await (await import('./update.ts')).runUpdate(connections, order.app, order.update, source);
    return await deploy(connections, { app: given.named, stage: stageOf(order.app)?.stage ?? null, source });
  } catch (error) {
    const hints = [
      ...(isCommit && error instanceof ManifestError ? [commitHint] : []),
      // A missing Dockerfile or file may be in one of them.
      ...(gaps.length > 0 && !(error instanceof LacksContent) ? [`Note that ${gapsText(gaps)}`] : []),
    ];
    lines.send({ error: [errorText(error), ...hints].join('\n') });
    return exitOfFailure(error);
  } finally {
    lines.close();
    (await tunnel.catch(() => null))?.close();
  }
}

async function sourceOf(order: DeployOrder, sources: string, lines: AgentLines): Promise<Given> {
  const { app, source, kept } = order;
  mkdirSync(sources, { recursive: true });
  const named = stageOf(app)?.app ?? app;
  const checkedOut =
    source.kind === 'commit'
      ? await checkOut(taskFolder('repository'), sources, named, source)
      : kept && (await writeKept(unpackProject(kept.packed), order, sources, new Report(lines.sink(false, {}))));
  if (checkedOut) {
    return {
      ...checkedOut,
      named,
      selection: {},
      variables: {},
      buildSecrets: {},
      logins: {},
      answers: {},
      reading: {},
    };
  }
  removeRepository(sources);
  const present = presentEntries(sources, new BuildCache(process.env));
  lines.send({ question: { kind: 'source', text: listingOf(present) } });
  return { ...(await unpackSource(sources, present, lines.parts())), gaps: [] };
}

/** In memory, because its files may have passwords. */
function sourceOfUpdate({ recipe }: UpdateOrder): Given {
  const parent = join(taskFolder('secrets'), 'project');
  rmSync(parent, { recursive: true, force: true });
  mkdirSync(parent);
  const { folder = '', selection = {}, owners } = recipe === undefined ? {} : writeRecipe(recipe, parent);
  return {
    folder: join(parent, folder),
    owners,
    selection,
    gaps: [],
    variables: {},
    buildSecrets: {},
    logins: {},
    answers: {},
    reading: {},
  };
}

function sourceWith(given: Given, order: DeployOrder, cluster: Cluster): ProjectSource {
  const { app, source, options, stored = [], kept } = order;
  const { selection, variables, reading, gaps, owners } = given;
  const storedOf = (kind: StoredValue['kind']) =>
    stored.flatMap((each) =>
      each.kind === kind ? [[each.name, Buffer.from(each.value).toString('base64')] as const] : [],
    );
  const buildSecrets = { ...Object.fromEntries(storedOf('secret')), ...given.buildSecrets };
  const logins = { ...Object.fromEntries(storedOf('login').map(([name, auth]) => [name, { auth }])), ...given.logins };
  process.env.REGISTRY_AUTH_FILE = join(taskFolder('secrets'), 'auth.json');
  writeFileSync(process.env.REGISTRY_AUTH_FILE, JSON.stringify({ auths: logins }), { mode: 0o600 });
  for (const [name, value] of Object.entries(variables)) if (name.startsWith('VAGGAENV_')) process.env[name] = value;
  return {
    ...{ kind: 'project', builder: 'vagga', verbose: true, force: options.force === true, owners },
    ...(options.pull && { pull: true }),
    ...(kept && { keptProject: kept.version }),
    selection: { ...selection, environment: { ...variables, PWD: process.cwd() } },
    buildSecrets: new Map(Object.entries(buildSecrets).map(([key, value]) => [key, Buffer.from(value, 'base64')])),
    requireContent(paths) {
      const taken = new Set(gaps.length === 0 ? [] : paths.map((path) => resolve(path)));
      requireNone(gaps.filter(({ path }) => taken.has(path)));
    },
    async verify(project, base) {
      if (gaps.length > 0) requireNone(gapsAt(gaps, wholePlacesOf(project)));
      const text = kept
        ? replacementRefusal(app, await versionsInUse(cluster, app), kept)
        : source.kind === 'files'
          ? disagreementText(reading, readingOf(project))
          : await commitRefusal(cluster, order, project, base);
      if (text !== null) throw new Error(unsent(text));
    },
  };
}
