import { randomBytes } from 'node:crypto';
import type { RecordStore } from '../../../agent/records/store.ts';
import { route } from '../../../http/implement.ts';
import { json, problem, type Route } from '../../../http/route.ts';
import type { DatacenterPart } from '../agent.ts';
import { datacentersContract as contract } from '../contract.ts';
import { linkRecord, type Stored, unlinked } from '../records.ts';
import { changed, type LinkOptions, linkPortOf } from './settings.ts';

export function datacenterRoutes(part: DatacenterPart, records: RecordStore, options: LinkOptions): readonly Route[] {
  return [
    route(contract, 'GET /v1/datacenters', async () => json(await part.view())),
    route(contract, 'GET /v1/peer/datacenters', () => json(part.ownView())),
    route(contract, 'POST /v1/link', async ({ body }) => {
      const before = linkRecord.get(records) ?? unlinked;
      const after = changed(before, body, () => randomBytes(32).toString('hex'));
      if (typeof after === 'string') return problem(400, after);
      const differs = (field: keyof Stored): boolean => String(after[field]) !== String(before[field]);
      const changesLinks = differs('name') || differs('keys') || differs('targets');
      if (changesLinks && options.datacenter !== undefined)
        return problem(409, 'this agent has the option datacenter; change the options instead');
      const untold = changesLinks || differs('forgotten') ? await records.set(linkRecord.change(after), 'derived') : [];
      const byOptions = options.datacenter ?? null;
      return json({ ...after, byOptions, port: linkPortOf(options), untold });
    }),
  ];
}
