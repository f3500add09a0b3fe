// Notes where the variables of a project come from, and where they are used.

/** Values by name. Null: the variable has no value of its own. */
export type Variables = ReadonlyMap<string, string | null>;

/** What takes the place of the variables and env files that this machine lacks. */
export interface StandIns {
  /** By the name of an env file. `isWhole`: it has all variables of the file, as `env_file` needs. */
  readonly files: ReadonlyMap<string, { readonly values: Variables; readonly isWhole: boolean }>;
  /** These come directly after the environment. */
  readonly variables: ReadonlyMap<string, string>;
  /** By the name of an env file that exists: values in place of its own. Null removes the variable. */
  readonly replaced?: ReadonlyMap<string, Variables>;
  /** These variables of the environment count as unset. */
  readonly ignored?: readonly string[];
}

/** `project`: the file has values for the Compose files, as .env does. `include`: for an included project. */
export type EnvFileRole = 'project' | 'include' | 'service';

export interface EnvFileTrace {
  readonly roles: Set<EnvFileRole>;
  /** `replaced`: it is missing, and a stand-in has taken its place. */
  state: 'read' | 'missing' | 'replaced';
  /** In the order of the file. */
  readonly values: Map<string, string | null>;
  /** Those that have it in `env_file`. */
  readonly services: Set<string>;
  /** The names that interpolation has taken from it. */
  readonly taken: Set<string>;
}

export class VariableTrace {
  readonly files = new Map<string, EnvFileTrace>();
  /** What was taken from the environment. */
  readonly shell = new Map<string, string>();
  /** For each variable of the Compose files, the keys that refer to it, such as `services.web.image`. */
  readonly uses = new Map<string, Set<string>>();
  /** The variables that were not set where a reference had no default. */
  readonly lacking = new Set<string>();
  /** The variables that were not set. */
  readonly unset = new Set<string>();

  use(name: string, key: string): void {
    this.uses.set(name, (this.uses.get(name) ?? new Set<string>()).add(key));
  }

  file(name: string): EnvFileTrace {
    const found = this.files.get(name) ?? {
      roles: new Set(),
      state: 'missing',
      values: new Map(),
      services: new Set(),
      taken: new Set(),
    };
    this.files.set(name, found);
    return found;
  }

  filesWith(role: EnvFileRole, ...states: readonly EnvFileTrace['state'][]): readonly string[] {
    return [...this.files].flatMap(([name, { roles, state }]) =>
      roles.has(role) && states.includes(state) ? name : [],
    );
  }
}
