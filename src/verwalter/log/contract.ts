import { noJson, typed } from '../../http/declare.ts';
import type { Contract } from '../../http/endpoint.ts';

export interface LogListing {
  readonly files: readonly {
    readonly name: string;
    readonly bytes: number;
    /** Milliseconds since the epoch. */
    readonly modified: number;
    readonly current: boolean;
  }[];
}

const listing = (what: string) =>
  ({ access: 'read', shows: {}, summary: `The files of ${what}, newest first`, answer: typed<LogListing>() }) as const;

const file = (what: string) =>
  ({
    access: 'read',
    shows: {},
    summary: `A file of ${what}, or the part that Range selects`,
    answer: noJson,
  }) as const;

const ownFile = (what: string) => file(`${what} by its name or as "latest"`);

export const logFilesContract = {
  'GET /v1/log': {
    access: 'read',
    shows: {},
    summary: 'The roles that have a log on this host, and the aliases of other programs’ logs',
    answer: typed<{ readonly roles: readonly string[]; readonly external: readonly string[] }>(),
  },
  'GET /v1/log/index': listing('the index of deployments'),
  'GET /v1/log/index/*file': ownFile('the index of deployments'),
  'GET /v1/log/global': listing('the log of deployments'),
  'GET /v1/log/global/*file': ownFile('the log of deployments'),
  'GET /v1/log/changes': listing('the log of schedule changes'),
  'GET /v1/log/changes/*file': { ...ownFile('the log of schedule changes'), shows: { hasValues: true } },
  'GET /v1/log/role/:role': listing('a role’s render log'),
  'GET /v1/log/role/:role/*file': ownFile('a role’s render log'),
  'GET /v1/log/external/:alias': listing('another program’s log'),
  'GET /v1/log/external/:alias/*file': file('another program’s log'),
} as const satisfies Contract;

type Own = typeof logFilesContract;
declare module '../../http/endpoint.ts' {
  interface Endpoints extends Own {}
}
