import * as v from 'valibot';
import { orNull } from '../../base/lenient.ts';
import { jsonFile } from '../../formats/json-file.ts';

/** A wrong entry does not cost the others, because a forgotten node could be asked without TLS. */
export const tlsNodesFile = jsonFile('tls-nodes', v.object({ nodes: v.array(orNull(v.string())) }));
