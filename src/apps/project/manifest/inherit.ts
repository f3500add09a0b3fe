import { namesOf } from './declaration.ts';
import { programKeys } from './keys.ts';
import { type Declared, has, isPathOf, only, withoutVariables } from './manifest.ts';

/** `prepare` and `stellwerk run` count as jobs. */
export type Heir = 'process' | 'job';

/** Completes a program with the values that it inherits from the main program. */
export function inherit(own: Declared, main: Declared, heir: Heir): Declared {
  const shared = namesOf(programKeys).filter((name) => {
    const { inheritedBy } = programKeys[name];
    return inheritedBy === 'all' || (inheritedBy === 'jobs' && heir === 'job');
  });
  // The heir gets the files by sharing the image. With the key, it would get an image of its own.
  const taken = shared.filter((name) => name !== 'files' && !has(own.keys, name) && has(main.keys, name));
  const variables = new Map(shared.includes('environ') ? main.keys.environ : null);
  for (const name of own.keys.environ?.keys() ?? []) variables.delete(name);
  const isInherited = (name: string): boolean =>
    variables.has(name) || (main.sealed?.environ.has(name) === true && !own.keys.environ?.has(name));
  return {
    name: own.name,
    ...(heir === 'job' && main.sealed && { sealed: withoutVariables(main.sealed, own.keys.environ) }),
    keys: { ...own.keys, ...only(main.keys, taken), environ: new Map([...variables, ...(own.keys.environ ?? [])]) },
    pathOf(key) {
      const isVariable = key.startsWith('environ.') && isInherited(key.slice('environ.'.length));
      return (isVariable || isPathOf(key, taken) ? main : own).pathOf(key);
    },
  };
}
