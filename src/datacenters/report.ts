// What a scheduler says about other sites, and what a leader reports to them.

/** JSON that only schedulers interpret. */
export type Data = Readonly<Record<string, unknown>>;

/** Numbers such as `instances`, `running`, `room`, `load` and `errors`. */
export type RoleFigures = Readonly<Record<string, number>>;

export interface Grant {
  readonly instances: number;
  readonly data?: Data;
}

export interface Request extends Grant {
  /** The request ends after this much silence. */
  readonly lease_ms: number;
}

export type ByName<Value> = Readonly<Record<string, Value>>;

export interface Usage {
  readonly total: number;
  readonly used: number;
}

/** The names that a site keeps on its routers. */
export interface SiteDns {
  readonly names: readonly string[];
  /** Those that the routers have in DNS, or may get there. */
  readonly addresses: readonly string[];
}

/** The serving release of an app with the key `sites`. The first two are short hashes. */
export interface SiteApp {
  readonly images: string;
  readonly commit?: string;
  /** The site that runs its jobs, unless none of them can start here. */
  readonly jobs?: string;
}

/** What an agent knows about its site without the scheduler. */
export interface SiteFigures {
  /** Host name. */
  readonly leader: string;
  readonly nodes: { readonly known: number; readonly alive: number };
  /** In cores. Null, like `memory`: not measured yet. */
  readonly cpu: Usage | null;
  readonly memory: Usage | null;
  /** The number of its problems that are errors or critical. */
  readonly errors: number;
  /** The message of the most serious one. Absent: there is none. */
  readonly first_error?: string;
  /** Absent: it keeps no name. */
  readonly dns?: SiteDns;
  /** Absent: it has no such app. */
  readonly apps?: ByName<SiteApp>;
  readonly roles: ByName<RoleFigures>;
}

/** Each report replaces the previous one. Its requests and grants concern the receiver. */
export interface Report extends SiteFigures {
  /** No round has succeeded for five minutes. */
  readonly stale: boolean;
  readonly requests: ByName<Request>;
  readonly grants: ByName<Grant>;
  readonly data: Data;
}

/** The field `datacenters` of a scheduler's result. Requests and grants are keyed by site, then by role. */
export interface Output {
  readonly requests: ByName<ByName<Request>>;
  readonly grants: ByName<ByName<Grant>>;
  readonly roles: ByName<RoleFigures>;
  readonly data: Data;
}

export const noOutput: Output = { requests: {}, grants: {}, roles: {}, data: {} };

export const siteNamePattern = /^[a-z0-9][a-z0-9-]{0,23}$/;
export const siteNameRule = 'The name of a data centre has at most 24 lower-case letters, digits and dashes.';
const namePattern = /^[A-Za-z0-9][\w.-]{0,127}$/;
const leaseMs = { min: 15_000, usual: 60_000, max: 3_600_000 } as const;
const maxInstances = 1_000_000;
const maxDataBytes = 4 * 1024;
export const maxErrorLength = 200;
const maxListBytes = 2 * 1024;
export const maxReportBytes = 16 * 1024;

/** Gets the path of an invalid value and what was expected there. The value is then left out. */
type Complain = (path: string, expected: string) => void;

const ignore: Complain = () => {};

export function isData(value: unknown): value is Data {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function isAmount(value: unknown): value is number {
  return typeof value === 'number' && Number.isFinite(value) && value >= 0;
}

export function own<Value>(record: ByName<Value>, name: string): Value | undefined {
  return Object.hasOwn(record, name) ? record[name] : undefined;
}

function byName<Value>(
  given: unknown,
  path: string,
  complain: Complain,
  read: (value: unknown, path: string) => Value | null,
): ByName<Value> {
  if (given !== undefined && !isData(given)) complain(path, 'a table with names as keys');
  const entries = Object.entries(isData(given) ? given : {}).flatMap(([name, value]) => {
    if (!namePattern.test(name)) complain(`${path}.${name.slice(0, 40)}`, 'a name');
    const found = namePattern.test(name) ? read(value, `${path}.${name}`) : null;
    return found === null ? [] : [[name, found] as const];
  });
  return Object.fromEntries(entries);
}

function readData(given: unknown, path: string, complain: Complain): Data | undefined {
  if (isData(given) && Buffer.byteLength(JSON.stringify(given)) <= maxDataBytes) return given;
  if (given !== undefined) complain(path, 'a table of at most 4 KiB');
  return undefined;
}

function readGrant(given: unknown, path: string, complain: Complain): Grant | null {
  const { instances, data } = isData(given) ? given : {};
  if (!isAmount(instances) || !Number.isInteger(instances) || instances > maxInstances) {
    complain(`${path}.instances`, 'a whole number from 0');
    return null;
  }
  const checked = readData(data, `${path}.data`, complain);
  return checked === undefined ? { instances } : { instances, data: checked };
}

function readRequest(given: unknown, path: string, complain: Complain): Request | null {
  const grant = readGrant(given, path, complain);
  const { lease_ms: lease = leaseMs.usual } = isData(given) ? given : {};
  const isValid = isAmount(lease) && lease >= leaseMs.min && lease <= leaseMs.max;
  if (!isValid) complain(`${path}.lease_ms`, `${leaseMs.min} to ${leaseMs.max}`);
  return grant && { ...grant, lease_ms: isValid ? lease : leaseMs.usual };
}

function readRoles(given: unknown, complain: Complain): ByName<RoleFigures> {
  return byName(given, 'roles', complain, (role, path) =>
    byName(role, path, complain, (value, at) => {
      if (!isAmount(value)) complain(at, 'a number from 0');
      return isAmount(value) ? value : null;
    }),
  );
}

export function readOutput(given: unknown): { readonly output: Output; readonly problems: readonly string[] } {
  const problems: string[] = [];
  const complain: Complain = (path, expected) => problems.push(`datacenters.${path}: expected ${expected}`);
  const { requests, grants, roles, data } = isData(given) ? given : {};
  const bySite = <Value>(value: unknown, path: string, read: (...args: Parameters<typeof readGrant>) => Value | null) =>
    byName(value, path, complain, (site, at) => byName(site, at, complain, (deal, to) => read(deal, to, complain)));
  const output: Output = {
    requests: bySite(requests, 'requests', readRequest),
    grants: bySite(grants, 'grants', readGrant),
    roles: readRoles(roles, complain),
    data: readData(data, 'data', complain) ?? {},
  };
  return { output, problems };
}

/** As many as fit into a part of a report. */
function wordsOf(given: unknown): readonly string[] {
  const words = (Array.isArray(given) ? given : []).filter(
    (each) => typeof each === 'string' && /^[\w*.:-]+$/.test(each),
  );
  let bytes = 0;
  return words.filter(({ length }) => {
    bytes += length + 3;
    return bytes <= maxListBytes;
  });
}

export function readDns(given: unknown): Pick<SiteFigures, 'dns'> {
  const { names, addresses } = isData(given) ? given : {};
  const dns = { names: wordsOf(names), addresses: wordsOf(addresses) };
  return dns.names.length === 0 ? {} : { dns };
}

export function readApps(given: unknown): Pick<SiteFigures, 'apps'> {
  const isWord = (value: unknown): value is string => typeof value === 'string' && siteNamePattern.test(value);
  const read = (value: unknown): SiteApp | null => {
    const { images, commit, jobs } = isData(value) ? value : {};
    return isWord(images) ? { images, ...(isWord(commit) && { commit }), ...(isWord(jobs) && { jobs }) } : null;
  };
  const apps = byName(given, '', ignore, read);
  return Object.keys(apps).length === 0 ? {} : { apps };
}

function readUsage(given: unknown): Usage | null {
  const { total, used } = isData(given) ? given : {};
  return isAmount(total) && isAmount(used) ? { total, used } : null;
}

/** Leaves out what it does not understand, because the other site may run another version. */
export function readReport(given: Data): Report {
  const { known, alive } = isData(given.nodes) ? given.nodes : {};
  return {
    leader: typeof given.leader === 'string' ? given.leader.slice(0, 255) : '',
    nodes: { known: isAmount(known) ? known : 0, alive: isAmount(alive) ? alive : 0 },
    cpu: readUsage(given.cpu),
    memory: readUsage(given.memory),
    errors: isAmount(given.errors) ? given.errors : 0,
    ...(typeof given.first_error === 'string' && { first_error: given.first_error.slice(0, maxErrorLength) }),
    ...readDns(given.dns),
    ...readApps(given.apps),
    roles: readRoles(given.roles, ignore),
    stale: given.stale === true,
    requests: byName(given.requests, '', ignore, (value) => readRequest(value, '', ignore)),
    grants: byName(given.grants, '', ignore, (value) => readGrant(value, '', ignore)),
    data: readData(given.data, '', ignore) ?? {},
  };
}

export function reportFor(site: string, figures: SiteFigures, output: Output, stale: boolean): Report {
  const names = [...new Set([...Object.keys(figures.roles), ...Object.keys(output.roles)])].sort();
  return {
    ...figures,
    roles: Object.fromEntries(names.map((name) => [name, { ...own(output.roles, name), ...own(figures.roles, name) }])),
    stale,
    requests: own(output.requests, site) ?? {},
    grants: own(output.grants, site) ?? {},
    data: output.data,
  };
}

export function largestRole({ roles, requests, grants }: Report): string {
  const all = [roles, requests, grants];
  const sizes = all
    .flatMap(Object.keys)
    .map((name) => ({ name, size: JSON.stringify(all.map((each) => own<unknown>(each, name))).length }));
  return sizes.sort((a, b) => b.size - a.size)[0]?.name ?? '';
}
