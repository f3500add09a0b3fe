import * as v from 'valibot';
import { isTrue, orNull } from '../../base/lenient.ts';
import { type Schema, schemaOf, table, whole } from '../../base/schema.ts';
import { presentEnd } from '../../formats/container-end.ts';
import { jsonFile } from '../../formats/json-file.ts';
import type { Failing } from '../supervise/failing.ts';
import { type ContainerEnd, failureCodes, type StartFailure } from './status.ts';

const failure = v.pipe(
  v.object({ message: v.string(), code: orNull(v.picklist(failureCodes)) }),
  v.transform(
    ({ message, code }): StartFailure => ({
      step: '',
      call: '',
      subject: '',
      errno: 0,
      message,
      ...(code && { code }),
    }),
  ),
);

/** In the journal, and in the record of a Job. */
export const containerEnd: Schema<ContainerEnd> = v.pipe(
  v.unknown(),
  v.transform(presentEnd),
  v.object({
    atMs: v.number(),
    exitCode: orNull(v.number()),
    signal: orNull(v.number()),
    failure: orNull(failure),
    oomKilled: isTrue,
    memoryPressure: orNull(v.string()),
  }),
);

const count = v.fallback(whole(), 0);
const counts = v.object({ started: count, deaths: count, failures: count, oomKills: count });

const remembered = v.object({
  restarts: count,
  lastStartMs: v.nullish(count, null),
  gapMs: v.nullish(count, null),
  lastEnd: orNull(containerEnd),
  failing: orNull(schemaOf<Failing>()(v.object({ sinceMs: v.number(), ends: v.number(), settledMs: v.number() }))),
});

/** journal.json of runtime-dir. A damaged entry becomes null, so that the others keep their history. */
export const journalFile = jsonFile(
  'tree-journal',
  v.object({
    treeStarts: count,
    counts: table(v.string(), orNull(counts)),
    instances: table(v.string(), orNull(remembered)),
  }),
);
