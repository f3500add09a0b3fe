import { suggestion } from '../../config/suggest.ts';
import { Refusal } from '../base/refusal.ts';
import type { Container } from './container.ts';
import type { Project } from './project.ts';

/** Looks up a container for use. Throws a Refusal that lists all its errors. */
export function namedContainer({ containers, mistakes }: Project, name: string): Container {
  refuseMistakes(mistakes.get(`containers.${name}`));
  const container = containers.get(name);
  if (container !== undefined) return container;
  throw new Refusal('launcher', `there is no container ${name}${suggestion(name, [...containers.keys()])}`);
}

export function refuseMistakes(mistakes: readonly string[] | undefined): void {
  if (mistakes !== undefined) throw new Refusal('config', mistakes.join('\n'), true);
}
