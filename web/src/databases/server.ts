import type { InstanceView } from '../../../src/apps/model/api.ts';
import { type Database, portOf } from '../../../src/features/databases/of-release.ts';
import { scriptCall, type Verb } from '../../../src/features/databases/scripts.ts';
import type { Asked } from '../terminal/connect.ts';

export interface Server extends Database {
  readonly instance: InstanceView;
}

/** The same call as that of the commands of `stellwerk db`, so it needs the same right. */
export function callOf(server: Server, verb: Verb, words: readonly string[]): Asked {
  const { engine, instance } = server;
  return {
    name: instance.container,
    host: instance.host,
    argv: scriptCall({ engine, port: portOf(server) }, verb, words),
  };
}
