// The part of `deploy` that is particular to stages.

import { resolve } from '../../base/local-path.ts';
import { listText } from '../changes/settings.ts';
import { production } from '../model/stages.ts';
import { type Built, buildVariants } from '../project/build.ts';
import type { ComposeOptions } from '../project/compose/options.ts';
import { withDatabases } from '../project/databases.ts';
import { ownKeys, type Project, projectFolder } from '../project/locate.ts';
import { Settings } from '../project/settings.ts';
import type { BuildContext } from '../project/sources/source.ts';
import { stagedProject } from '../project/stages/manifest.ts';
import { inStage } from '../project/stages/names.ts';
import { anyStage, matchingKeys } from '../project/stages/select.ts';
import { promotionOf, type Variant } from '../project/stages/variants.ts';
import { keptValue } from './build/kept-values.ts';
import { namedByPrograms } from './build/release-secrets.ts';
import { type OpenedProject, openProject } from './read/open-project.ts';
import type { Session, Workspace } from './session.ts';

/** The value of `compose.env-files` below `stages`. */
function envFilesOf(start: string, stage: string): readonly string[] | undefined {
  const folder = projectFolder(start);
  const stages = folder === null ? null : ownKeys(folder).value.stages;
  const files = matchingKeys(stages?.keys() ?? [], stage).map((key) => stages?.get(key)?.compose?.envFiles);
  return files.findLast((each) => each != null)?.map((file) => resolve(folder ?? '', file));
}

/** Like `openProject`, but session and project are those of the stage. `base` is the project of production. */
export async function openStagedProject(
  workspace: Workspace,
  app: string | undefined,
  selection: ComposeOptions,
  stage: string,
): Promise<OpenedProject> {
  const envFile = selection.envFile ?? envFilesOf(workspace.folder, stage);
  const opened = await openProject(workspace, app, { ...selection, ...(envFile && { envFile }) }, { stage });
  const session = await workspace.connect(inStage(opened.session.app, stage));
  const project = openStage(session, opened.project, stage, envFile !== undefined);
  return { ...opened, session, project, base: opened.project };
}

/** `project` is that of production. Prints what the stage lacks of it. */
function openStage({ report }: Session, project: Project, stage: string, hasEnvFile: boolean): Project {
  const staged = stagedProject(project, stage);
  for (const note of staged.stage?.notes ?? []) report.note(note);
  const variables = staged.manifest.processes.flatMap(({ sealed }) => [...(sealed?.environ ?? [])]);
  const shared = new Set(
    variables.flatMap(([name, { value }]) => (keptValue(staged, value) === undefined ? name : [])),
  );
  if (shared.size > 0 && !hasEnvFile)
    report.note(
      `The stage gets ${listText([...shared])} from the same env files as production. For values of its own, use --env-file.`,
    );
  return staged;
}

/** `context.project` is that of the stage, and `base` that of production. */
export async function buildStage(context: BuildContext, base: Project, settings: Settings): Promise<Built> {
  const keys = [...new Set([anyStage, ...(base.manifest.keys.stages?.keys() ?? [])])];
  // Production comes first, so that its configs have their usual names.
  const projects = [[production, base] as const, ...keys.map((key) => [key, stagedProject(base, key)] as const)];
  const others = projects.map(([, project]) => ({ project, settings: new Settings(), seal: () => '', warn() {}, doubt() {} }));
  const all = await buildVariants(context, settings, [...others, { settings }]);
  const variants = projects.map(([key, project], index): [string, Variant] => {
    const { manifest, stage: traits } = withDatabases(project);
    const { content } = all[index] as Built;
    const referred = Object.values({ ...content.processes, ...content.jobs }).flatMap(({ references = {} }) =>
      Object.values(references).flat(),
    );
    const required = [
      ...new Set([...(manifest.keys.secrets ?? []), ...namedByPrograms(manifest, traits).keys(), ...referred]),
    ];
    return [key, { content, required, isListed: manifest.keys.secrets !== null }];
  });
  const own = all.at(-1) as Built;
  return { ...own, content: { ...own.content, promotion: promotionOf(Object.fromEntries(variants), own.content) } };
}
