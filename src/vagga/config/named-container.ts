import { suggestion } from '../../config/suggest.ts';
import { VaggaRefusal } from '../base/refusal.ts';
import type { Container } from './container.ts';
import type { Project } from './project.ts';

/** Looks up a container for use. Throws a VaggaRefusal that lists all its errors. */
export function namedContainer({ containers, mistakes }: Project, name: string): Container {
  refuseMistakes(mistakes.get(`containers.${name}`));
  const container = containers.get(name);
  if (container !== undefined) return container;
  throw new VaggaRefusal('launcher', `there is no container ${name}${suggestion(name, [...containers.keys()])}`);
}

export function refuseMistakes(mistakes: readonly string[] | undefined): void {
  if (mistakes !== undefined) throw new VaggaRefusal('config', mistakes.join('\n'), true);
}
