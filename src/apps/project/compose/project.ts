import { readValues } from '../../../config/plain-values.ts';
import { suggestion } from '../../../config/suggest.ts';
import type { Project } from '../locate.ts';
import { assembleManifest } from '../manifest/assemble.ts';
import { type ManifestKeys, manifestSchema } from '../manifest/keys.ts';
import { type Declared, type Manifest, withoutVariables } from '../manifest/manifest.ts';
import { Conversion, processNameOf, type Service } from './convert/conversion.ts';
import { convertServices } from './convert/convert.ts';
import { type KnownVolumes, nameVolumes } from './convert/volume-names.ts';
import type { Restored } from './keep/restored.ts';
import { redactedFiles } from './keep/withheld.ts';
import type { ComposeModel, ComposeProblem } from './load/model.ts';
import { extensionLayers, type Layer, mergeLayers, Overlay } from './overlay.ts';
import { routingOf, webLine } from './routing.ts';
import type { Stack } from './stack.ts';

/** What the cluster knows of the app. */
export interface Deployed extends KnownVolumes {
  /** The processes that get requests. */
  readonly routed: readonly string[];
  /** Its Compose files replace those of the stack. */
  readonly restored?: Restored;
}

export interface Converted {
  /** Null if a problem prevents it. */
  readonly project: Project | null;
  readonly conversion: Conversion;
  readonly problems: readonly ComposeProblem[];
  /** The services of which one must become the web service. The last problem says so. */
  readonly choices: readonly Service[];
}

export const notDeployed: Deployed = { routed: [], volumes: [] };

/**
 * Throws a ManifestError only for conflicts between the keys of the finished manifest. With `isPreview`, missing files
 * are reported, but do not prevent the project.
 */
export function convertStack(stack: Stack, deployed: Deployed, isPreview = false): Converted {
  const { folder, name, cluster, own } = stack;
  const { loaded } = deployed.restored ?? stack;
  const conversion = new Conversion(loaded, deployed.restored);
  const layers = [...extensionLayers(conversion), own].map((layer) => forServices(layer, stack.without, conversion));
  const { routed, choices, overlay } = routingOf(conversion, new Overlay(layers), deployed.routed);
  const { meanings, names } = nameVolumes(loaded.model, deployed);
  const withheld = convertServices(conversion, { folder, overlay, routed, volumes: deployed.volumes, meanings });
  const { services, places } = conversion;
  const processes = Object.fromEntries(services.map(({ process, keys }) => [process, keys]));
  const base = readValues({ processes }, { file: loaded.files[0] ?? 'compose.yaml', places }, manifestSchema);
  const unusable = conversion.kept.unusable(
    services,
    layers.map(({ value }) => value),
  );
  // Other problems probably follow from the placeholder.
  const problems =
    unusable.length > 0
      ? unusable
      : [
          ...loaded.problems,
          ...conversion.problems,
          ...(base.kind === 'refused' ? base.problems.map((each) => ({ ...each, kind: 'invalid' as const })) : []),
        ];
  if (services.length === 0 && problems.length === 0) problems.push(noServices(stack));
  if (choices[0]) problems.push(ambiguity(choices[0], choices));
  const isFatal = ({ kind }: ComposeProblem): boolean => !isPreview || kind !== 'missing-file' || services.length === 0;
  if (base.kind === 'refused' || problems.some(isFatal)) return { project: null, conversion, problems, choices };

  const variables = Object.values(loaded.model.secrets ?? {}).flatMap(({ environment, content }) =>
    environment === undefined || content === undefined ? [] : [[environment, content] as const],
  );
  const compose = {
    files: loaded.files,
    ...(Object.keys(names).length > 0 && { volumeNames: names }),
    variables: Object.fromEntries(variables),
    environment: Object.fromEntries(loaded.trace.shell),
    inputs: [
      ...stack.readFiles,
      ...(['secrets', 'configs'] as const).flatMap((kind) => mountedFiles(loaded.model, kind)),
    ],
    ...(deployed.restored?.withheld && {
      withheld: new Map([
        ...[...conversion.kept.privatePaths].map((path) => [path, ''] as const),
        ...redactedFiles(stack, deployed.restored.withheld),
      ]),
    }),
    withholds: (top: string, path: string) => path !== '' && withheld.includes(top + path),
  };
  const manifest = manifestOf(base, overlay, conversion, routed);
  return { project: { folder, name, cluster, manifest, kind: null, compose }, conversion, problems, choices };
}

/** The files of those that services mount. Other secrets are for builds. */
function mountedFiles(model: ComposeModel, kind: 'secrets' | 'configs'): readonly string[] {
  const used = Object.values(model.services).flatMap((service) => service[kind] ?? []);
  return used.flatMap(({ source }) => model[kind]?.[source]?.file ?? []);
}

/** Drops the settings of services that are left out. A misspelt name would become a second copy of the web service. */
function forServices(layer: Layer, without: readonly string[], conversion: Conversion): Layer {
  const { loaded } = conversion;
  const names = conversion.services.map(({ process }) => process);
  const absent = [...without, ...loaded.inactive.map(({ name }) => name)].map(processNameOf);
  const kept = [...(layer.value.processes ?? [])].filter(([name]) => !absent.includes(name));
  for (const [name, { image, build, run, args }] of kept) {
    if (names.includes(name) || image || build || run || args || loaded.problems.length > 0) continue;
    const message = `no service has this name${suggestion(name, names) || '; a further process needs image, build or run'}`;
    conversion.problems.push({ ...layer.problemAt(`processes.${name}`, message), kind: 'invalid' });
  }
  const value: ManifestKeys = { ...layer.value, processes: kept.length > 0 ? new Map(kept) : null };
  return { ...layer, value };
}

function noServices({ loaded: { files, inactive } }: Stack): ComposeProblem {
  const profiles = [...new Set(inactive.flatMap((each) => each.profiles))];
  const message = `no service is active${profiles.length > 0 ? `; add --profile with one of: ${profiles.join(', ')}` : ''}`;
  return { file: files[0] ?? '', line: 0, column: 0, key: '', message, kind: 'invalid' };
}

function ambiguity(first: Service, all: readonly Service[]): ComposeProblem {
  const names = all.map((each) => `${each.name} (${each.originOf([])})`).join(' and ');
  const message = `${names} may speak HTTP. Add this line to the service that gets the address of the app:  ${webLine}`;
  return { ...first.conversion.loaded.placeOf(first.pathOf([])), key: 'services', message, kind: 'invalid' };
}

function manifestOf(
  base: Layer,
  overlay: Overlay,
  { services, places, kept }: Conversion,
  routed: readonly Service[],
): Manifest {
  const all = mergeLayers(base, overlay);
  const manifest = assembleManifest(all.value, all.problemAt);
  const withSealed = (process: Declared): Declared => {
    const sealed = services.find((each) => each.process === process.name)?.sealed;
    if (sealed === undefined) return process;
    const files = [...sealed.files].filter(([path]) => !overlay.valueOf(process.name, 'secretFiles')?.has(path));
    const own = { files: new Map(files), kept: kept.byText, templates: kept.templates };
    return { ...process, sealed: { ...withoutVariables(sealed, process.keys.environ), ...own } };
  };
  // Jobs, `prepare` and `stellwerk run` take the settings of the first process.
  const rank = ({ name, keys }: Declared): number =>
    name === routed[0]?.process ? 0 : keys.once ? 3 : keys.build ? 1 : 2;
  return {
    ...manifest,
    processes: manifest.processes.map(withSealed).sort((a, b) => rank(a) - rank(b)),
    originOf(path) {
      const reason = all.isOfBase(path) ? places.get(path)?.reason : undefined;
      return manifest.originOf(path) + (reason ? `: ${reason}` : '');
    },
  };
}
