// The builder deploys a project whose only file is stellwerk.yaml. So the agent fetches and unpacks no image itself.

import { notIdleText } from '../../apps/model/progress.ts';
import { stageOf } from '../../apps/model/stages.ts';
import { ManifestError } from '../../apps/project/failure.ts';
import type { Project } from '../../apps/project/locate.ts';
import { manifestFile } from '../../apps/project/manifest/manifest.ts';
import { readManifest } from '../../apps/project/manifest/read.ts';
import { appNameProblem } from '../../apps/project/manifest/values.ts';
import { stagedProject } from '../../apps/project/stages/manifest.ts';
import { type Answerer, followBuild, startBuild } from '../../features/builder/client.ts';
import { difference, hashed } from '../../features/builder/source/entries.ts';
import type { Surroundings } from '../../features/builder/source/header.ts';
import { packSource } from '../../features/builder/source/pack.ts';
import type { SourceEntry } from '../../features/builder/source/read.ts';
import { readingOf } from '../../features/builder/source/reading.ts';
import { RequestFailure } from '../../http/route.ts';
import { parseReference } from '../../oci/reference.ts';
import { appOf } from './changes.ts';
import type { Change } from './result-id.ts';
import type { ApiSession } from './session.ts';

export async function deployImage(session: ApiSession, image: string, settings: object | undefined): Promise<Change> {
  const { app, cluster, patient, options } = session;
  const name = stageOf(app)?.app ?? app;
  const problem = appNameProblem(name);
  if (problem !== null) throw new RequestFailure(400, `app: ${problem}`);
  const reference = parseReference(image);
  if ('problem' in reference) throw new RequestFailure(400, reference.problem);
  if (reference.kind !== 'registry') throw new RequestFailure(400, 'image: expected the name of one in a registry');
  const view = await appOf(session);
  // The scheduler would refuse only after the build.
  if (view?.lock) throw new RequestFailure(409, notIdleText(view) ?? '', { code: 'locked' });
  // A release has the results of its settings, from which they cannot be derived.
  if (settings === undefined && view !== undefined)
    throw new RequestFailure(
      409,
      `${app} exists, and would lose its settings. Send all keys of its ${manifestFile} in "settings", or {} for none`,
      { code: 'needs-settings' },
    );
  const content = Buffer.from(JSON.stringify(settings ?? {}, null, 2));
  const surroundings: Surroundings = {
    ...{ folder: name, named: name, selection: { image }, variables: {}, buildSecrets: {}, logins: {}, answers: {} },
    reading: readingOf(projectOf(name, stageOf(app)?.stage, content)),
  };
  const file = { path: `/${name}/${manifestFile}`, mode: 0o644, size: content.length, mtimeMs: Date.now() };
  const entries: readonly SourceEntry[] = [
    hashed({ kind: 'folder', path: `/${name}`, mode: 0o755 }),
    // The builder has no such digest, so it always takes the file.
    { ...hashed({ kind: 'file', ...file }, ['new']), content },
  ];
  const sendSource: Answerer = async ({ text }, send) => {
    const { dropped, added } = difference(text, entries);
    const header = { ...surroundings, dropped, added: added.map(({ entry }) => entry) };
    await packSource(header, added, (part) => send({ part }), ignore);
  };
  const { host, id } = await startBuild(cluster, {
    app,
    source: { kind: 'files' },
    options: { yes: options.yes === true },
  });
  // The result of the build has each failure.
  followBuild(patient, { host, id }, { write: ignore }, sendSource).catch(ignore);
  return { kind: 'build', host, id };
}

function ignore(): void {}

/** As the builder will read it. This opens no file that the settings name. */
function projectOf(name: string, stage: string | undefined, content: Buffer): Project {
  try {
    const manifest = readManifest(content);
    const project: Project = {
      folder: name,
      name,
      cluster: [],
      manifest,
      kind: manifest.keys.static?.size ? 'static' : null,
    };
    return stage === undefined ? project : stagedProject(project, stage);
  } catch (error) {
    if (!(error instanceof ManifestError)) throw error;
    // The sender has never seen the file to which the positions refer.
    throw new RequestFailure(400, `settings: ${error.message.replace(/^stellwerk\.yaml(:\d+)*: /gm, '')}`);
  }
}
