import * as v from 'valibot';
import { jsonFile } from '../../formats/json-file.ts';
import { floatingTable } from './messages.ts';

/** `machine` is the text of /etc/machine-id. The table applies only to that machine. */
export const floatingFile = jsonFile(
  'floating',
  v.intersect([v.object({ machine: v.optional(v.string()) }), floatingTable]),
);
