import { sigterm } from '../../config/signal.ts';
import type { Filling, IdMapping } from '../../native/container.ts';
import { type BridgeWords, type ListeningWords, specWords, type WordedMount } from '../../native/spec-words.ts';
import type { LogLevel } from '../config/master-config.ts';
import { type Rlimit, unlimited } from '../config/rlimits.ts';

/** Where the program's stdout and stderr go. */
export interface OutputPlan {
  /** Host file, appended to. */
  readonly file: string;
  /** A file in the container instead, opened with the program's ids; null: none. */
  readonly inside: string | null;
  /** The host file is rotated at this size; null: never. */
  readonly mostBytes: number | null;
  /** Rotated files that are kept. */
  readonly files: number;
}

/** A listening TCP socket that the tree opens and keeps; the knot gets it at its start. */
export type TreeSocket = ListeningWords;

/** A network of the container's own. */
export interface NetworkPlan {
  /** Null: only `lo`. */
  readonly bridge: BridgeWords | null;
  /** An optional command that runs as the host's root on the host's file system, but in the container's network. */
  readonly afterSetup: readonly string[];
}

export interface ImageModePlan {
  readonly overlayBytes: number;
  /** Absent: the root is no layer. */
  readonly imageBase?: string;
  /** False: the knot's init is process 1. */
  readonly firstProcess: boolean;
  readonly rootCapabilities: readonly string[];
  /** The root becomes read-only after the mounts. */
  readonly isSealed: boolean;
}

/** The input of a knot, except `state-dir` and `cgroup`, which the tree adds. native/knot/plan.cc reads it. */
export interface KnotPlan {
  /** `SANDBOX/PROCESS.N`. */
  readonly name: string;
  readonly killTimeoutMs: number;
  /** What the program gets when the knot is asked to stop. */
  readonly stopSignal: number;
  readonly normalExitCodes: readonly number[];
  /** The knot's own messages. */
  readonly logFile: string;
  readonly logLevel: LogLevel;
  readonly output: OutputPlan;
  /** The program gets the caller's terminal; only for commands. */
  readonly interactive: boolean;
  /** Minimum interval between starts of the program in one container. If null, the container exits with its program. */
  readonly restartInPlaceMs: number | null;
  /** Host folder that becomes `/`. */
  readonly root: string;
  readonly idMappedRoot: boolean;
  /** Null: the strict mode, with a read-only root. */
  readonly imageMode: ImageModePlan | null;
  /** The program is not executed. */
  readonly idle: boolean;
  readonly hostname: string;
  readonly cwd: string;
  readonly uid: number;
  readonly gid: number;
  readonly groups: readonly number[];
  /** Empty, like `gidMap`: no user namespace. */
  readonly uidMap: readonly IdMapping[];
  readonly gidMap: readonly IdMapping[];
  readonly mounts: readonly (WordedMount | Filling)[];
  /** Null: the host's network. */
  readonly network: NetworkPlan | null;
  /** Passed in this order from the knot's descriptor 3 on. */
  readonly treeSockets: readonly TreeSocket[];
  /** Opened in the container's network. */
  readonly ownSockets: readonly TreeSocket[];
  readonly capabilities: readonly string[];
  readonly seccomp: 'default' | 'off';
  readonly seccompAllow: readonly string[];
  /** RLIMIT_NOFILE, soft and hard. */
  readonly openFiles: number;
  /** The knot lowers them to what it may give. `nofile` replaces `openFiles`. */
  readonly rlimits: ReadonlyMap<string, Rlimit>;
  /** cantal must not show the container's command lines. */
  readonly hasPrivateArguments: boolean;
  /** Null: that of the tree. */
  readonly oomScoreAdjust: number | null;
  /** The whole environment, in this order. */
  readonly env: readonly (readonly [name: string, value: string])[];
  readonly argv: readonly string[];
  /** The knot looks for `argv[0]` as a shell does. Otherwise that is an absolute path. */
  readonly searchesPath?: boolean;
}

const firstPassedFd = 3;
/** RLIM_INFINITY. */
const infinity = 2n ** 64n - 1n;

function limitWords({ rlimits, hasPrivateArguments, oomScoreAdjust }: KnotPlan): readonly string[] {
  const word = (value: number): string => `${value === unlimited ? infinity : value}`;
  // The mark for private arguments is the limit `locks`, see native/base/private_arguments.hpp.
  const limits = [...rlimits].filter(([name]) => !hasPrivateArguments || name !== 'locks');
  return [
    ...limits.flatMap(([name, { soft, hard }]) => ['rlimit-up-to', name, word(hard), word(soft)]),
    ...(hasPrivateArguments ? ['private-arguments'] : []),
    ...(oomScoreAdjust === null ? [] : ['oom-score-adjust', `${oomScoreAdjust}`]),
  ];
}

/** Encodes the plan as words, which the plan file separates with NUL. The config readers reject NUL in values. */
export function encodePlan(plan: KnotPlan): readonly string[] {
  const { output, restartInPlaceMs, network } = plan;
  return [
    ...['name', plan.name],
    ...['kill-timeout-ms', `${plan.killTimeoutMs}`],
    ...(plan.stopSignal === sigterm ? [] : ['stop-signal', `${plan.stopSignal}`]),
    ...plan.normalExitCodes.flatMap((code) => ['normal-exit-code', `${code}`]),
    ...['log-file', plan.logFile, 'log-level', plan.logLevel],
    ...['output-file', output.file],
    ...(output.inside === null ? [] : ['output-inside', output.inside]),
    ...(output.mostBytes === null
      ? []
      : ['output-most-bytes', `${output.mostBytes}`, 'output-files', `${output.files}`]),
    ...(plan.interactive ? ['interactive'] : []),
    ...(restartInPlaceMs === null ? [] : ['restart-in-place-ms', `${restartInPlaceMs}`]),
    ...(plan.imageMode?.isSealed ? ['sealed-root'] : []),
    ...(plan.searchesPath ? ['search-path'] : []),
    ...limitWords(plan),
    ...specWords({
      root: plan.root,
      idMappedRoot: plan.idMappedRoot,
      ...plan.imageMode,
      idle: plan.idle,
      supplementaryGroups: plan.groups,
      hostname: plan.hostname,
      cwd: plan.cwd,
      uid: plan.uid,
      gid: plan.gid,
      uidMap: plan.uidMap,
      gidMap: plan.gidMap,
      namespaces: {
        user: plan.uidMap.length > 0,
        mount: true,
        pid: true,
        ipc: true,
        uts: true,
        cgroup: true,
        net: network !== null,
      },
      bridge: network?.bridge ?? null,
      afterSetup: network?.afterSetup ?? [],
      passedFds: plan.treeSockets.map(({ fd }, index) => ({ from: firstPassedFd + index, to: fd })),
      listen: plan.ownSockets,
      mounts: plan.mounts,
      rlimits: plan.rlimits.has('nofile') ? {} : { nofile: plan.openFiles },
      keepCapabilities: plan.capabilities,
      seccomp: plan.seccomp,
      seccompAllow: plan.seccompAllow,
      noNewPrivileges: true,
      env: plan.env,
      argv: plan.argv,
    }),
  ];
}
