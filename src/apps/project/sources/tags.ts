// Decides which image a tag stands for, and reports the tags that have moved.
import type { Program, Release } from '../../model/release.ts';
import type { Declared } from '../manifest/manifest.ts';
import type { BuildContext, Source } from './source.ts';

const separator = '@sha256:';

function digestIn(program: Program | undefined, image: string): string | undefined {
  return program?.pulled?.startsWith(image + separator) ? program.pulled.slice((image + separator).length) : undefined;
}

/** Whether the process stores data for the app, and does not run its code. A deployment is then no request to update it. */
function isSupporting({ project: { manifest } }: BuildContext, serving: Release, name: string, image: string): boolean {
  const isUser = (each: Declared): boolean => each.keys.image === image;
  const isAlone = manifest.processes.every((each) => isUser(each) === (each.name === name));
  const isRouted = serving.routes.some(({ process }) => process === name);
  const hasData = (serving.processes[name]?.volumes.length ?? 0) > 0;
  return hasData && isAlone && !isRouted && serving.routes.length > 0;
}

/** The digest that the program keeps. Undefined: the registry decides. `isPromoted`: a stage builds it for production. */
export function keptDigest(
  context: BuildContext,
  { name, keys, database }: Declared,
  isPromoted = false,
): string | undefined {
  const { serving, pull, upgraded, ofProduction } = context;
  const { image } = keys;
  if (name === upgraded) return undefined;
  if (database && image && keys.pull === 'missing') {
    const [own, other] = [serving, ofProduction].map((release) => digestIn(release?.processes[name], image));
    return isPromoted ? (other ?? own) : (own ?? other);
  }
  if (!image || pull || serving === undefined) return undefined;
  if (keys.pull !== 'missing')
    return !keys.pull && isSupporting(context, serving, name, image)
      ? digestIn(serving.processes[name], image)
      : undefined;
  const programs: Readonly<Record<string, Program>> = { ...serving.processes, ...serving.jobs };
  // `prepare`, `run` and new programs follow the main program, whose image `shell` has, or else any other with that tag.
  return [programs[name], serving.shell, ...Object.values(programs)].map((each) => digestIn(each, image)).find(Boolean);
}

export function pulledOf({ keys }: Declared, { digest }: Source): Pick<Program, 'pulled'> {
  const isNeeded = keys.pull === 'missing' || Boolean(keys.volumes?.size);
  return digest !== undefined && isNeeded ? { pulled: keys.image + separator + digest } : {};
}

export interface MovedTag {
  readonly process: string;
  /** A complete sentence. */
  readonly text: string;
}

/** The processes with volumes that get another image under the same name. */
export function movedTags({ processes }: Pick<Release, 'processes'>, old: Release | undefined): readonly MovedTag[] {
  return Object.entries(processes).flatMap(([process, { pulled = '', volumes, image: id }]) => {
    const [image = '', digest] = pulled.split(separator);
    const before = old?.processes[process];
    const hasMoved = ![undefined, digest].includes(digestIn(before, image)) && before?.image !== id;
    const text = `The tag ${image} has moved, so ${process} restarts with another image on its data.`;
    return hasMoved && volumes.length > 0 ? [{ process, text }] : [];
  });
}
