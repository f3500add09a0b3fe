// Decides the public ports of a process.

import { doorPorts } from '../../../lithos/doors/api.ts';
import { portText } from '../../../lithos/doors/ports.ts';
import type { PublishedPort, ReleaseProcess } from '../../model/release.ts';
import type { ProgramDraft } from './input.ts';

export function publishOf(input: ProgramDraft): Pick<ReleaseProcess, 'publish'> {
  const publish = input.choose('publish');
  for (const each of publish) {
    const problem = problemOf(input, each);
    if (problem !== null) throw input.project.manifest.errorAt(input.declared.pathOf('publish'), problem);
  }
  return publish.length === 0 ? {} : { publish };
}

function problemOf({ project }: ProgramDraft, wish: PublishedPort): string | null {
  const [text, { first, last }] = [portText(wish), doorPorts];
  if (wish.port >= first && wish.port <= last) {
    return `the hosts use the ports ${first} to ${last} among themselves; choose another one, as in "${last + 1}:${wish.target}"`;
  }
  const users = project.manifest.processes.flatMap(({ name, keys }) =>
    (keys.publish ?? []).filter((each) => portText(each) === text).map(() => name),
  );
  return users.length > 1 ? `${text} is published by ${users.join(' and by ')}; use each port once` : null;
}
