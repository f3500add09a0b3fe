import { randomBytes } from 'node:crypto';
import type { Json } from '../../base/json.ts';
import { datacentersPath } from '../../datacenters/api.ts';
import { failable, json, problem, type Route } from '../../http/route.ts';
import type { RecordStore } from '../records/store.ts';
import { changed, type LinkOptions, linkPortOf, linkRecord, readStored, type Stored } from './settings.ts';
import { type DatacenterPart, keeperPath } from './start.ts';

/** The answer of POST /v1/link. */
export interface LinkAnswer extends Stored {
  /** The agent's options name the data centre. They take precedence. */
  readonly byOptions: string | null;
  readonly port: number;
  /** Nodes that get the change when they are reachable. */
  readonly untold: readonly string[];
}

export function datacenterRoutes(part: DatacenterPart, records: RecordStore, options: LinkOptions): readonly Route[] {
  return [
    {
      method: 'GET',
      path: datacentersPath,
      access: 'read',
      summary: 'All data centres: state, figures, links, requests and grants',
      handle: async () => json(await part.view()),
    },
    {
      method: 'GET',
      path: keeperPath,
      access: 'cluster',
      summary: 'the links to other data centres, for the other agents of this one',
      handle: () => json(part.ownView()),
    },
    {
      method: 'POST',
      path: '/v1/link',
      access: 'admin',
      summary:
        '{"name"?, "key"?, "dropOldKeys"?, "join"?, "leave"?, "forget"?, "off"?} → the settings of the links to other data centres, with their keys',
      handle: failable(async ({ body }) => {
        const before = readStored(records.get(linkRecord));
        const after = changed(before, (body ?? null) as Json, () => randomBytes(32).toString('hex'));
        if (typeof after === 'string') return problem(400, after);
        const differs = (field: keyof Stored): boolean => String(after[field]) !== String(before[field]);
        const changesLinks = differs('name') || differs('keys') || differs('targets');
        if (changesLinks && options.datacenter !== undefined)
          return problem(409, 'this agent has the option datacenter; change the options instead');
        const untold =
          changesLinks || differs('forgotten') ? await records.set({ [linkRecord]: after }, 'derived') : [];
        const byOptions = options.datacenter ?? null;
        return json({ ...after, byOptions, port: linkPortOf(options), untold } satisfies LinkAnswer);
      }),
    },
  ];
}
