// The requests and answers of tree.sock. Doors and floating addresses have theirs in their own folders.
import * as v from 'valibot';
import { isTrue, outlined } from '../../base/lenient.ts';
import { type Parsed, schemaOf, table, text, whole } from '../../base/schema.ts';
import type { ConfigProblem } from '../../config/problem.ts';
import type { LocalBlockage } from '../paths/api.ts';
import { volumeIdPattern } from '../volumes/record.ts';
import { mark } from './fields.ts';
import { bootClockMs } from './leases.ts';
import type { ContainerStatus, HostFault, RestartAnswer, TreeStatus, VolumeCopies, VolumeSizes } from './status.ts';

const maxLineLength = 2_000;
const maxFaults = 20;
/** A client with another clock must not switch the protection of a lease off. */
const longestLeaseMs = 60_000;

/** A single line, so that the text cannot imitate other entries of a log. */
const line = v.pipe(
  v.string(),
  v.transform((given) => given.replace(/\p{Cc}+/gu, ' ').slice(0, maxLineLength)),
);
const texts = v.array(v.string());
const volumeId = text(volumeIdPattern, 'the id of a volume');
const container = v.object({ name: v.string() });

/** The answer with any other status than 200. */
export const treeRefusal = v.object({ error: v.string() });

/** GET /v1/status. The agent reads it every second, and it grows with the number of containers. */
export const treeStatus = outlined<TreeStatus>(v.object({ containers: v.array(container) }), 'a status');

/** GET /v1/config. The rest of the answer is for people. */
export const configAnswer = v.object({ instances: v.array(v.object({ name: v.string(), instanceJson: v.string() })) });
export type ConfigAnswer = Parsed<typeof configAnswer>;

const configProblem = schemaOf<ConfigProblem>()(
  v.object({ file: v.string(), line: v.number(), column: v.number(), key: v.string(), message: v.string() }),
);

/** POST /v1/reload */
export const reloadAnswer = v.object({
  /** Instances that were started, stopped or replaced. */
  changed: texts,
  problems: v.optional(v.array(configProblem), []),
});
export type ReloadAnswer = Parsed<typeof reloadAnswer>;

export const restartAnswer: v.GenericSchema<RestartAnswer> = v.object({
  before: outlined<ContainerStatus>(container, 'the status of a container'),
  withinMs: v.number(),
});

/** POST /v1/checks/NAME */
export const checkProblem = v.object({ problem: line });

export const volumeSizes = schemaOf<VolumeSizes>()(table(v.string(), table(v.string(), v.number())));

const volumeCopy = v.object({
  state: v.picklist(['original', 'restored', 'copy', 'unmarked', 'empty', 'missing']),
  id: v.optional(v.string()),
  generation: v.optional(v.number()),
  used: v.optional(v.number()),
  born: v.optional(v.number()),
  busy: mark,
});
export const volumeCopies = schemaOf<VolumeCopies>()(table(v.string(), table(v.string(), volumeCopy)));

/** PUT /v1/volumes/SANDBOX/NAME. Repeating a claim changes nothing. */
export const volumeClaim = v.object({
  id: volumeId,
  generation: whole(1),
  /**
   * - `keep`: the existing folder becomes the volume.
   * - `empty`: the volume starts empty. Existing files are set aside as `NAME@TIME`.
   * - `create`: like `keep` for a folder without a record or a restored one, otherwise like `empty`.
   */
  content: v.picklist(['keep', 'empty', 'create']),
  /** A new folder is to be on the host's own file system, without snapshots. */
  plain: mark,
});

const leaseEndText = `expected milliseconds since the boot, and at most ${longestLeaseMs} from now`;
export const leaseEnds = table(
  volumeId,
  v.pipe(
    v.number(leaseEndText),
    v.check((endMs) => Number.isSafeInteger(endMs) && endMs <= bootClockMs() + longestLeaseMs, leaseEndText),
  ),
);

/** PUT /v1/confirmation: the process configs are current. */
export const confirmation = v.object({
  /** Whether the tree is to wait for a confirmation after each boot. */
  waitsAtBoot: v.boolean(),
});
export type Confirmation = Parsed<typeof confirmation>;

const faultsText = `expected a list of at most ${maxFaults} faults`;
/** PUT /v1/faults, in which `stellwerk doctor` sends what it has found. */
export const hostFaults = schemaOf<readonly HostFault[]>()(
  v.pipe(
    v.array(v.object({ feature: line, detail: line, fix: line, stopsApps: isTrue }), faultsText),
    v.maxLength(maxFaults, faultsText),
  ),
);

/** POST /v1/connections. A connection is `LOCAL-PORT PEER-ADDRESS PEER-PORT`. */
export const connectionSweep = v.object({ ended: texts, kept: texts });
export type ConnectionSweep = Parsed<typeof connectionSweep>;
export const sweepAnswer = v.object({ open: texts });

const blockage = schemaOf<LocalBlockage>()(
  v.object({ paths: v.array(v.picklist(['router', 'door', 'outside'])), cause: v.string(), fix: v.string() }),
);
/** POST /v1/paths */
export const pathsAnswer = v.object({ blocked: v.nullable(blockage) });
export type PathsAnswer = Parsed<typeof pathsAnswer>;
