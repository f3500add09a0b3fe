// The file clusters.json of a user.
import * as v from 'valibot';
import { jsonFile } from '../../../formats/json-file.ts';

const knownCluster = v.object({
  name: v.string(),
  /** As for --to. The one that has answered last comes first. */
  hosts: v.pipe(v.array(v.string()), v.nonEmpty('expected at least one host')),
  /** The machine ids of all its hosts at the last contact. */
  members: v.optional(v.array(v.string()), []),
  /** Its hosts without ssh:// get the token although the connection is not encrypted. */
  allowsClearText: v.fallback(v.optional(v.literal(true)), undefined),
});

export const knownSchema = v.object({
  /** Used where neither --to nor a project names a cluster. */
  current: v.fallback(v.nullable(v.string()), null),
  clusters: v.array(knownCluster),
});

export const knownFile = jsonFile('clusters', knownSchema);
