// Decides from the output of the verb `linkable` whether pg_upgrade can take the place of a dump.

export interface Installation {
  /** Those that sort text. */
  readonly libraries: string;
  /** The paths of two folders. */
  readonly programs: string;
  readonly data: string;
  /** The name and the version of each extension in a database. */
  readonly installed: readonly (readonly [string, string])[];
  /** The default version of each extension in the image. */
  readonly offered: ReadonlyMap<string, string>;
}

/** The project of PostgreSQL keeps the older versions of its own extensions working after pg_upgrade. */
const contrib = new Set(
  `amcheck autoinc bloom btree_gin btree_gist citext cube dblink dict_int dict_xsyn earthdistance file_fdw fuzzystrmatch hstore
  insert_username intagg intarray isn lo ltree moddatetime pageinspect pg_buffercache pg_freespacemap pg_prewarm pg_stat_statements
  pg_surgery pg_trgm pg_visibility pg_walinspect pgcrypto pgrowlocks pgstattuple postgres_fdw refint seg sslinfo tablefunc tcn
  tsm_system_rows tsm_system_time unaccent uuid-ossp xml2`.split(/\s+/),
);

export function installationIn(output: string): Installation {
  const [libraries = '', programs = '', data = '', ...rest] = output.split('\n');
  const extensions = (kind: string) =>
    rest
      .map((line) => line.split('|'))
      .flatMap(([first, name = '', version = '']) => (first === kind ? [[name, version] as const] : []));
  return { libraries, programs, data, installed: extensions('installed'), offered: new Map(extensions('offered')) };
}

/** Null: it can. */
export function linkObstacle(former: Installation, next: Installation): string | null {
  if (former.libraries !== next.libraries)
    return `the old image sorts by ${former.libraries}, and the new one by ${next.libraries}`;
  for (const [name, version] of former.installed) {
    const offered = next.offered.get(name);
    if (offered === undefined) return `the new image lacks the extension ${name}`;
    // Its update may need a procedure of its own. That of postgis_topology to 3.6 even damages the data.
    if (offered !== version && !contrib.has(name)) return `the extension ${name} changes from ${version} to ${offered}`;
  }
  return null;
}
