import * as v from 'valibot';
import { validItems } from '../../../base/lenient.ts';
import { schemaOf, whole } from '../../../base/schema.ts';
import { jsonFile } from '../../../formats/json-file.ts';
import type { Admission } from '../../../http/access/admissions.ts';

const word = v.pipe(v.string(), v.nonEmpty());
const admission = schemaOf<Admission>()(
  v.object({ connection: word, app: word, name: word, digest: word, sinceMs: whole() }),
);

/** The open connections to apps with a login. */
export const admissionsFile = jsonFile('admissions', v.object({ admissions: validItems(admission) }));
