// The files in the state dir of an instance. A knot outlives upgrades, so any earlier version may have written them.
import { getSystemErrorMap } from 'node:util';
import * as v from 'valibot';
import { orNull, outlined } from '../../base/lenient.ts';
import { anyObject, parse, whole } from '../../base/schema.ts';
import { jsonFile } from '../../formats/json-file.ts';
import type { StartFailure } from '../tree/status.ts';
import type { DesiredInstance } from './desired.ts';

const integer = v.pipe(v.number(), v.safeInteger());
const integerOrZero = v.fallback(integer, 0);

const failure = v.pipe(
  v.object({ step: v.string(), call: v.string(), subject: v.string(), errno: integerOrZero }),
  v.transform((fields): StartFailure => {
    const { step, call, subject, errno } = fields;
    const reason = getSystemErrorMap().get(-errno)?.[1] ?? `errno ${errno}`;
    return { ...fields, message: [step, call, subject, reason].filter((word) => word !== '').join(': ') };
  }),
);

/** What a knot writes (native/knot/status.hpp). A tree adopts only a knot whose status passes. */
export const knotStatusFile = jsonFile(
  'knot-status',
  v.object({
    phase: v.picklist(['starting', 'running', 'stopping', 'ended']),
    knotPid: whole(),
    /** Clock ticks since boot. */
    knotStartTime: whole(),
    pid: whole(),
    startTime: whole(),
    startedAtMs: whole(),
    endedAtMs: whole(),
    exitCode: orNull(integer),
    signal: orNull(integer),
    /** The program did not end in time after its stop signal. Absent: unknown. */
    killed: v.fallback(v.optional(v.boolean()), undefined),
    /** The program has got that signal from the knot. Absent: unknown. */
    stopped: v.fallback(v.optional(v.boolean()), undefined),
    failure: orNull(failure),
    /** Starts of the program in the same container. */
    restarts: integerOrZero,
    /** OOM kills in its cgroup since its start. */
    oomKills: integerOrZero,
    memoryPressure: orNull(v.string()),
  }),
);

/** What is read of instance.json, and of a process in the history of configs. */
export const imageUse = v.object({ image: v.string() });

const texts = v.array(v.string());
const ciphertexts = v.array(v.tuple([v.string(), texts]));

/** Its maps are stored as lists of their entries. */
const secrets = v.object({
  keyFile: v.string(),
  namespaces: texts,
  values: ciphertexts,
  templates: v.exactOptional(
    v.array(v.object({ variable: v.string(), text: v.string(), values: orNull(ciphertexts) })),
  ),
  plain: v.exactOptional(v.array(v.tuple([v.string(), v.string()]))),
  words: v.exactOptional(ciphertexts),
  files: v.exactOptional(v.array(v.object({ path: v.string(), wires: texts, base64: v.boolean() }))),
});

/** A container whose config is refused starts again only with its definition, so this asks for little. */
const outline = v.object({
  name: v.string(),
  sandbox: v.string(),
  process: v.string(),
  instance: v.number(),
  instanceJson: v.string(),
  planWords: texts,
  sockets: v.array(anyObject),
  preparations: v.array(anyObject),
  limits: anyObject,
});

const definition = v.pipe(
  outlined<Omit<DesiredInstance, 'secrets'> & { readonly secrets?: unknown }>(outline, 'the definition of an instance'),
  v.transform((instance) => ({ ...instance, secrets: parse(v.nullish(secrets, null), instance.secrets) })),
);

/** definition.json */
export const definitionFile = jsonFile('instance', v.object({ instance: definition }), 'format');
