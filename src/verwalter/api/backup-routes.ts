import { route } from '../../http/implement.ts';
import { json, problem, type Route } from '../../http/route.ts';
import type { SnapshotStore } from '../schedule/snapshot-store.ts';
import { verwalterContract as contract } from './contract.ts';

/** Routes for the snapshots of the schedule on this node. */
export function backupRoutes(store: Pick<SnapshotStore, 'names' | 'open' | 'read'>): Route[] {
  return [
    route(contract, 'GET /v1/backups', async () => json(await store.names())),
    route(contract, 'GET /v1/backup/:name', async ({ params: { name } }) => {
      if (name.endsWith('.gz')) {
        const file = await store.open(name);
        return file === null ? noSuch(name) : { status: 200, file, contentType: 'application/gzip' };
      }
      try {
        const schedule = await store.read(`${name.replace(/\.json$/, '')}.json.gz`);
        return schedule === null ? noSuch(name) : json(schedule);
      } catch (error) {
        return problem(500, `${name}: the snapshot cannot be read: ${(error as Error).message}`);
      }
    }),
  ];
}

function noSuch(name: string) {
  return problem(404, `there is no snapshot ${name}; GET /v1/backups lists them`);
}
