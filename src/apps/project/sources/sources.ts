import { ManifestError } from '../failure.ts';
import { isToolFile } from '../image/project-files.ts';
import { readFolder } from '../image/read-folder.ts';
import type { Items } from '../image/tree.ts';
import { kindOfFolder, lithosConfigs } from '../locate.ts';
import type { Declared } from '../manifest/manifest.ts';
import { modeChooser } from './mode.ts';
import type { BuildContext, Source } from './source.ts';

export const staticSource: Source = { kind: 'static', title: 'static files', origin: 'index.html', root: [] };

export function nothingToDeploy(folder: string): ManifestError {
  return new ManifestError(`found no program in ${folder}. Expected one of:
  "image" in stellwerk.yaml   an OCI image
  vagga.yaml                  with a command "run"
  config/NAME.yaml            the folder is a lithos image
  index.html                  a static site`);
}

/** Returns a function that finds the source of a program. The code for each kind is loaded on demand. */
export function openSources(context: BuildContext): (program: Declared) => Promise<Source> {
  const { folder, manifest } = context.project;
  const kind = kindOfFolder(folder);
  const images = new Map<string, Source>();
  let vagga: ((program: Declared) => Promise<Source>) | undefined;
  let root: Items | undefined;
  const modeOf = modeChooser(context);
  const open = async (program: Declared, mode: Source['mode']): Promise<Source> => {
    const { image, command, volumes } = program.keys;
    if (image) {
      const { ociSource } = await import('./oci.ts');
      const mountPoints = [...(volumes?.keys() ?? [])];
      const key = `${image} ${mode} ${mountPoints}`;
      const source = images.get(key) ?? (await ociSource(context, image, mode === 'image' ? null : mountPoints));
      images.set(key, source);
      return source;
    }
    if (kind === 'vagga') {
      vagga ??= (await import('./vagga.ts')).openVagga(context);
      return vagga(program);
    }
    if (command)
      throw manifest.errorAt(program.pathOf('command'), 'there is no vagga.yaml; to name a program, use run');
    if (kind !== 'lithos') throw nothingToDeploy(folder);
    const memory = { cache: context.cache, key: `root ${folder}` };
    root ??= readFolder(folder, { keepsTimes: true, wants: (path) => !isToolFile(path), memory });
    const names = lithosConfigs(folder);
    const name = [program.name, 'web', ...(names.length === 1 ? names : [])].find((each) => names.includes(each));
    const title = 'the folder as a lithos image';
    return { kind, title, origin: title, root, ...(name === undefined ? {} : { config: `/config/${name}.yaml` }) };
  };
  return async (program) => {
    const mode = modeOf(program);
    return { ...(await open(program, mode)), ...(mode && { mode }) };
  };
}
