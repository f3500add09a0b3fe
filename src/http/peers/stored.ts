import * as v from 'valibot';
import { jsonFile } from '../../formats/json-file.ts';

/** A wrong entry does not cost the others, because a forgotten node could be asked without TLS. */
export const tlsNodesFile = jsonFile(
  'tls-nodes',
  v.object({ nodes: v.array(v.fallback(v.nullable(v.string()), null)) }),
);
