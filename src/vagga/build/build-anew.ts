import { VaggaRefusal } from '../base/refusal.ts';
import type { Container } from '../config/container.ts';
import type { Lock } from '../lock/lock-file.ts';
import { lastBuild } from '../store/commit.ts';
import { indexingOf } from '../store/indexing.ts';
import { explainDifference } from '../version/diff.ts';
import type { Field } from '../version/field.ts';
import type { Version } from '../version/version.ts';
import { buildContainer } from './build.ts';
import { fieldsOfBuild, keepFields } from './kept-fields.ts';
import { collectPolicy } from './layers/collect.ts';
import { forgetLayers } from './layers/request.ts';
import { type BuildScreen, buildScreen } from './screen.ts';
import type { Containers, Readiness, Workplace } from './workplace.ts';

interface Builds extends Pick<Containers, 'mapsOf' | 'version'> {
  readonly place: Workplace;
  readonly how: Readiness;
  /** Folder of the build of each container that is ready. */
  readonly folders: ReadonlyMap<string, string>;
  readonly lock: Lock;
}

/** Returns the build folder. `hash` is the version, or null if it is unknown before the build. Throws a VaggaRefusal. */
export type BuildOne = (name: string, container: Container, hash: string | null) => Promise<string>;

const maxChanges = 10;

/** Builds containers whose current version is not built yet. Concurrent builds share a screen. */
export function buildAnew({ place, how, folders, mapsOf, version, lock }: Builds): BuildOne {
  const { project, settings, store } = place;
  const screen = buildScreen({ stream: process.stderr, now: () => performance.now() });

  return async (name, container, hash) => {
    const before = hash === null ? null : await fieldsOf(version(name, true));
    if (before !== null) tellChanges(name, lastBuild(store, name), before, screen);
    const outcome = await buildContainer({
      project: project.root,
      store,
      name,
      container,
      containers: project.containers,
      hash,
      screen,
      versionAfter: async () => {
        const after = await version(name, false);
        if (after.kind === 'known') return after.hash;
        throw new VaggaRefusal('launcher', `container ${name} was built and has no version yet: ${after.reason}`);
      },
      maps: mapsOf(name),
      built: folders,
      externalVolumes: settings.externalVolumes,
      force: how.force,
      waitForLock: settings.buildLockWait,
      proxies: settings.proxyEnvVars,
      caCertificates: settings.caCertificates,
      mirrors: {
        ubuntu: settings.ubuntuMirror,
        debian: settings.debianMirror,
        alpine: settings.alpineMirror,
        skipAptLocking: settings.ubuntuSkipLocking,
      },
      imageDownload: how.imageDownload,
      autoClean: container.autoClean && !settings.disableAutoClean,
      layers: settings.buildLayers && before !== null ? { fields: before } : null,
      collect: collectPolicy(settings),
      indexing: indexingOf(settings, store),
      lock,
      tell: screen.tell,
    });
    if (outcome.kind === 'failed') throw new VaggaRefusal('launcher', outcome.problem);
    const { kind, folder } = outcome;
    if (kind === 'built' && hash !== null) {
      const after = await version(name, false);
      // If inputs changed during the build, its layers do not match their keys and must not be reused.
      if (after.kind !== 'known' || after.hash !== hash) {
        screen.tell(`WARNING: files that ${name} depends on have changed while it was built`);
        await forgetLayers(store, folder);
      }
    }
    const fields = before ?? (await fieldsOf(version(name, true)));
    if (kind === 'built' && fields !== null) keepFields(folder, fields);
    return folder;
  };
}

/** Prints the differences from the last build, to explain the new version. */
function tellChanges(name: string, last: string | null, fields: readonly Field[], { tell }: BuildScreen): void {
  const old = last === null ? null : fieldsOfBuild(last);
  const changes = old === null ? [] : explainDifference(old, fields);
  if (changes.length === 0) return;
  tell(`Container ${name} is built anew:`);
  for (const change of changes.slice(0, maxChanges)) tell(`  ${change}`);
  if (changes.length > maxChanges) tell(`  and ${changes.length - maxChanges} changes more`);
}

async function fieldsOf(version: Promise<Version>): Promise<readonly Field[] | null> {
  const known = await version;
  return known.kind === 'known' ? known.fields : null;
}
