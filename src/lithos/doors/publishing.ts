// Decides which of the published ports this host opens.
import { isDeepStrictEqual } from 'node:util';
import type { NumberRange } from '../../config/ids.ts';
import { inRanges } from '../config/common.ts';
import { patternOf } from '../config/pattern.ts';
import { doorPorts, type Publication, type PublishingStatus } from './api.ts';
import { parsePort, portText } from './ports.ts';

export type AllowedPorts = PublishingStatus['allowed'];

/** `publish-ports` as the tree has loaded it. */
export interface LoadedPorts {
  /** By the name of the sandbox or pattern. Null: its file is refused. */
  readonly ranges: ReadonlyMap<string, readonly NumberRange[] | null>;
  /** False if a pattern or the whole folder could not be read. */
  readonly isComplete: boolean;
}

/** A sandbox whose file is refused keeps its ports, as it keeps its containers. */
export function allowedAfter(before: AllowedPorts, { ranges, isComplete }: LoadedPorts): AllowedPorts {
  const loaded = [...ranges].map(([name, own]) => [name, own?.flatMap(withoutDoors) ?? rangesOf(before, name)]);
  const all: AllowedPorts = { ...(isComplete ? {} : before), ...Object.fromEntries(loaded) };
  const inherited = (name: string): readonly NumberRange[] =>
    name.endsWith('@') ? [] : rangesOf(all, patternOf(name) ?? '');
  return Object.fromEntries(Object.entries(all).filter(([name, own]) => !isDeepStrictEqual(own, inherited(name))));
}

function withoutDoors({ first, last }: NumberRange): readonly NumberRange[] {
  const below = { first, last: Math.min(last, doorPorts.first - 1) };
  const above = { first: Math.max(first, doorPorts.last + 1), last };
  return [below, above].filter((range) => range.first <= range.last);
}

/** A host that runs no instance of an app knows only the pattern. */
function rangesOf(allowed: AllowedPorts, sandbox: string): readonly NumberRange[] {
  const name = [sandbox, patternOf(sandbox) ?? ''].find((each) => Object.hasOwn(allowed, each));
  return allowed[name ?? ''] ?? [];
}

/** Those of the host's ports that a sandbox could publish. */
export function publishablePorts(allowed: AllowedPorts, ports: readonly string[]): readonly string[] {
  const ranges = Object.values(allowed).flat();
  return ports.filter((text) => inRanges(ranges, parsePort(text).port));
}

export interface Publishing {
  readonly accepted: readonly Publication[];
  readonly problems: readonly string[];
}

/** `used` has the ports on which programs of the host listen. */
export function judgePublications(
  wanted: readonly Publication[],
  allowed: AllowedPorts,
  used: readonly string[],
): Publishing {
  const accepted: Publication[] = [];
  const problems = new Set<string>();

  function refusal(each: Publication): string | null {
    if (!inRanges(rangesOf(allowed, each.sandbox), each.port))
      return 'it is not in door-network.publish-ports of the sandbox; run stellwerk setup --publish-ports RANGES';
    if (used.includes(portText(each)))
      return 'a program of the host uses it; stop that program, or publish another port';
    const owner = accepted.find((other) => other.port === each.port && other.protocol === each.protocol)?.sandbox;
    return owner === undefined || owner === each.sandbox ? null : `${owner} has it; publish another port`;
  }

  for (const each of wanted) {
    const reason = refusal(each);
    if (reason === null) accepted.push(each);
    else problems.add(`${portText(each)} of ${each.sandbox}/${each.name} is not published, because ${reason}`);
  }
  return { accepted, problems: [...problems] };
}
