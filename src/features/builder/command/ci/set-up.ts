// Creates the keys of a pipeline, and writes its workflow.

import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { checkoutOf } from '../../../../apps/project/git.ts';
import { clusterOf } from '../../../../apps/project/stages/select.ts';
import { replaceFile } from '../../../../base/replace-file.ts';
import { readTextFile } from '../../../../base/text-file.ts';
import type { RemoteOptions } from '../../../../cli/remote/options.ts';
import type { Session } from '../../../../cli/remote/session.ts';
import { currentProject } from '../../../../cli/remote/targets.ts';
import { exits, UsageError } from '../../../../client/exits.ts';
import { isSshTarget } from '../../../../client/target.ts';
import { generateKey, privateKeyText } from '../../../../ssh/private-key.ts';
import { keyText } from '../../../../ssh/public-key.ts';
import { newToken, peopleOf, store } from '../../../access/command/people.ts';
import { requireProduction } from '../git/checkout.ts';
import { pinnedHost } from './pinned-host.ts';
import { type Forge, forgeSteps, type Pipeline, workflowText } from './workflows.ts';

export interface CiOptions extends RemoteOptions {
  readonly branch?: string;
  readonly packageUrl?: string;
  readonly expires?: number | 'never';
  readonly force: boolean;
}

const gitlabMain = '.gitlab-ci.yml';

export async function setUpCi(
  { cluster, print }: Session,
  forge: Forge,
  app: string,
  options: CiOptions,
): Promise<number> {
  requireProduction(app);
  const view = await peopleOf(cluster);
  const [target = ''] = cluster.targets();
  if (!isSshTarget(target)) throw new UsageError('a runner deploys through ssh; add --to ssh://deploy@HOST');
  const checkout = checkoutOf(process.cwd());
  if (checkout === null) throw new UsageError('this folder is in no git repository; run the command in the project');
  const branch = options.branch ?? checkout.branch;
  if (branch === null) throw new UsageError('no branch is checked out; name that of production with --branch');

  const path = forge === 'github' ? `.github/workflows/deploy-${app}.yml` : `.gitlab/deploy-${app}.yml`;
  const file = join(checkout.top, path);
  const people = [
    { kind: 'production', name: `ci-${app}`, schedulerRoles: [app], sees: [] },
    { kind: 'previews', name: `ci-${app}-previews`, schedulerRoles: [`${app}_`], sees: [app] },
  ] as const;
  const existing = [
    ...(existsSync(file) ? [path] : []),
    ...people.flatMap(({ name }) => (view.people.some((each) => each.name === name) ? `the person ${name}` : [])),
  ];
  if (existing.length > 0 && !options.force)
    throw new Error(
      `this would replace ${existing.join(' and ')}. A workflow with the former keys would fail. To do that, add --force`,
    );

  // A login with a shell is not that of the people.
  const isPerson = view.people.some(({ name }) => name === cluster.user);
  const host = pinnedHost(target, isPerson ? null : 'deploy');
  const project = await currentProject().catch(() => null);
  const hasStageClusters = project !== null && clusterOf(project, 'pr-1') !== project.cluster;
  const { packageUrl } = options;
  const pipeline: Pipeline = {
    app,
    branch,
    folder: checkout.folder,
    target: host.target,
    host: host.host,
    hostKeys: host.keys,
    packageUrl,
  };
  const folder = join(process.env.XDG_CONFIG_HOME || join(homedir(), '.config'), 'stellwerk', 'ci', app);
  const files = { production: join(folder, 'production'), previews: join(folder, 'previews') };
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const expiry = typeof options.expires === 'number' && { expires: Date.now() + options.expires };
  for (const { kind, name, ...limits } of people) {
    const [key, rights] = [generateKey(), { role: 'act', ...limits, ...expiry } as const];
    const keys = [keyText(key.publicKey)];
    // Nobody gets the token.
    await store(cluster, view, { name, ...rights, keys, digest: newToken().digest }, { keys, rights }, options);
    replaceFile(files[kind], privateKeyText(key), { mode: 0o600, durable: true });
  }
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, workflowText(forge, pipeline));

  print(
    { app, workflow: file, keys: files, people: people.map(({ name }) => name) },
    `Wrote ${relative(process.cwd(), file)}, which deploys to ${host.target}.`,
    ...(host.isProxied ? ['warning: your ssh reaches this host through a proxy, which the runner does not have.'] : []),
    ...(hasStageClusters
      ? [`warning: the workflow deploys previews to ${host.target} too, whatever "cluster" their stage has.`]
      : []),
    ...(forge === 'gitlab' ? includeInGitlab(checkout.top, path) : []),
    ...forgeSteps(forge, pipeline, files),
    `Then delete ${folder}, commit the workflow and push.`,
  );
  return exits.fine;
}

/** GitLab reads only its main file, which stays as it is if the project has one. Returns what the user must know. */
function includeInGitlab(top: string, path: string): readonly string[] {
  const main = join(top, gitlabMain);
  if (existsSync(main))
    return readTextFile(main).includes(path)
      ? []
      : [`Add "- local: ${path}" to "include" in ${gitlabMain}. If that file lists stages, it needs "deploy".`];
  writeFileSync(main, `include:\n  - local: ${path}\n`);
  return [`Wrote ${gitlabMain}, which includes it.`];
}
