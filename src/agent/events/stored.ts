import * as v from 'valibot';
import { jsonFile } from '../../formats/json-file.ts';
import { type EventRecord, isRecord } from './record.ts';

/** The events of one day. They stay as they are, because hosts compare the digests of their text. */
export const dayFile = jsonFile(
  'events',
  v.object({ events: v.array(v.custom<EventRecord>(isRecord, 'expected an event')) }),
);
