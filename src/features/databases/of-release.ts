import type { DatabaseFacts, Release, ReleaseProcess } from '../../apps/model/release.ts';
import type { Engine } from './engine.ts';
import { engineNamed, factsOf } from './engines.ts';

export interface Database {
  readonly app: string;
  /** That of its process. */
  readonly name: string;
  /** `shop/db` */
  readonly title: string;
  readonly engine: Engine;
  readonly facts: DatabaseFacts;
  readonly process: ReleaseProcess;
}

export function databasesOf({ app, processes }: Release): readonly Database[] {
  return Object.entries(processes).flatMap(([name, process]) => {
    const facts = factsOf(process);
    const engine = engineNamed(facts?.engine);
    return facts && engine ? { app, name, title: `${app}/${name}`, engine, facts, process } : [];
  });
}

export function portOf({ engine, process }: Database): number {
  return typeof process.port === 'number' ? process.port : engine.port;
}
