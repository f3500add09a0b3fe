import * as v from 'valibot';
import { schemaOf, whole } from '../../../base/schema.ts';
import { jsonFile } from '../../../formats/json-file.ts';
import type { LogIdentity } from '../model/wal/segments.ts';

const log = schemaOf<LogIdentity>()(v.object({ system: v.string(), timeline: whole(), segmentBytes: whole(1) }));

/** Which log a folder has received, and from which position on. */
export const descriptionFile = jsonFile('received-log', v.object({ log, start: whole() }));
