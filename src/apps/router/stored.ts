import * as v from 'valibot';
import { schemaOf, text } from '../../base/schema.ts';
import type { Roster } from './upgrade-step.ts';

/** The names go into a template, and nginx can write to the folder of the file. */
const processName = text(/^nginx(?:-\d+)?$/);

/** processes.json */
export const rosterSchema = schemaOf<Roster>()(
  v.object({ serving: processName, starting: v.nullable(processName), retiring: v.array(processName) }),
);
