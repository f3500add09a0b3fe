// The status may come from another version of the tree, or from any program that a user runs on the socket, so
// unrecognised parts are dropped.
import * as v from 'valibot';
import { isTrue, orNull } from '../../base/lenient.ts';
import type { Parsed, Schema } from '../../base/schema.ts';
import { formatProblem } from '../../config/problem.ts';
import { mark } from '../tree/fields.ts';

const containerName = /^([\w@-]+)\/([\w-]+)\.(\d{1,15})$/;
const finite = v.pipe(v.number(), v.finite());
const count = v.fallback(finite, 0);
const words = v.fallback(v.string(), '');

function validOnes<T>(item: Schema<T>): Schema<T[]> {
  return v.pipe(
    v.array(orNull(item)),
    v.transform((items) => items.filter((each) => each !== null)),
  );
}

const endText = v.pipe(
  v.object({
    exitCode: orNull(finite),
    signal: orNull(finite),
    failure: orNull(v.object({ message: words })),
    oomKilled: isTrue,
  }),
  v.transform(({ exitCode, signal, failure, oomKilled }) => {
    if (failure !== null) return failure.message;
    if (oomKilled) return 'out of memory, killed by the kernel';
    if (signal !== null) return `signal ${signal}`;
    return exitCode === null ? 'killed with its knot' : `exit code ${exitCode}`;
  }),
);

const container = v.pipe(
  v.object({
    name: v.pipe(v.string(), v.regex(containerName)),
    phase: words,
    image: words,
    restarts: count,
    adopted: isTrue,
    oomKills: count,
    /** The container runs with its last valid definition. */
    configRefused: isTrue,
    nextStartAtMs: orNull(finite),
    /** The container that still has one of its volumes. */
    waitsFor: v.fallback(v.optional(v.string()), undefined),
    /** It waits for the agent after a boot. */
    unconfirmed: mark,
    /** How the previous run ended. Null during the first run. */
    lastEnd: orNull(endText),
  }),
  v.transform((fields) => {
    const [, sandbox = '', process = '', instance] = containerName.exec(fields.name) ?? [];
    return { ...fields, sandbox, process, instance: Number(instance) };
  }),
);

const problemLine = v.pipe(
  v.object({ file: words, line: count, column: count, key: words, message: words }),
  v.transform((problem) => formatProblem(problem)),
);

/** The parts of GET /v1/status that /proc lacks, formatted for display. */
export const toldStatus = v.object({
  version: words,
  containers: validOnes(container),
  /** Config problems, one line each. */
  problems: v.fallback(validOnes(problemLine), []),
});

export type Told = Parsed<typeof toldStatus>;
export type ToldContainer = Parsed<typeof container>;
