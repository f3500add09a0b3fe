import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { withAddress } from '../config/network-files.ts';
import { openSecrets } from '../config/secrets.ts';
import { oomWords } from '../daemons/precedence.ts';
import { type LogPlace, logWords, makeLogFolder } from '../logs/instance-log.ts';
import { type FailureKind, keeperCall } from '../tree/status.ts';
import { identityProblem, isLocked, isSuperseded, noteUse } from '../volumes/identity.ts';
import { inspectVolume } from '../volumes/record.ts';
import type { Cgroups } from './cgroups.ts';
import type { DesiredInstance } from './desired.ts';
import type { Listeners } from './listeners.ts';
import { prepareInstance } from './prepare.ts';
import { encodeSecrets } from './secret-entries.ts';
import { readIfThere, stateDirOf, writeInstance } from './state-dirs.ts';

/** The host resources used to prepare an instance. */
export interface StartPlace {
  readonly stateDir: string;
  /** Null: without cgroups. */
  readonly cgroups: Cgroups | null;
  readonly listeners: Listeners;
  /** Do not start unless all requested limits can be set. */
  readonly limitsRequired: boolean;
  readonly logs: LogPlace;
}

/**
 * Prepares everything that a knot needs before each start: state dir, cgroup, plan, host files and folders, sockets and
 * secrets. `words` are added to the plan. Returns a message if the start must wait.
 */
export function readyInstance(
  { stateDir, cgroups, listeners, limitsRequired, logs }: StartPlace,
  instance: DesiredInstance,
  words: readonly string[] = [],
  /** In the door network. */
  address: string | null = null,
):
  | { readonly plan: string; readonly fds: readonly number[] }
  | { readonly message: string; readonly kind?: FailureKind } {
  const { volumes = [] } = instance;
  for (const volume of volumes) {
    const { path, expected } = volume;
    const message = expected && identityProblem(path, inspectVolume(path), expected);
    if (message !== null)
      return { message, ...((isLocked(path) || isSuperseded(volume)) && { kind: { call: keeperCall } }) };
  }
  const dir = stateDirOf(stateDir, instance.name);
  const secrets = join(dir, 'secrets');
  const sealed = instance.secrets === null ? [] : ['secrets-file', secrets];
  const { folders, missing } = cgroups?.create(instance.cgroupLeaf, instance.limits) ?? { folders: [], missing: [] };
  if (limitsRequired && cgroups !== null && missing.length > 0) {
    const { memoryBytes, memoryHighBytes } = instance.limits;
    const lacksMemory = (memoryBytes ?? memoryHighBytes) !== null && !cgroups.limitsMemory();
    return {
      message: `limits do not hold: ${missing.join(', ')}; to start anyway, set limits-required: false in master.yaml`,
      ...(lacksMemory && { kind: { code: 'no-memory-controller' } }),
    };
  }
  makeLogFolder(logs.stdioLogDir, instance.name);
  const oom = oomWords(Number(readIfThere('/proc/self/oom_score_adj')));
  const plan = writeInstance(dir, instance, folders, [...sealed, ...oom, ...words, ...logWords(logs, instance.name)]);
  const refused = prepareInstance(withAddress(instance, address));
  if (refused !== null) return refused;
  for (const { path } of volumes) noteUse(path, Date.now());
  const opened = listeners.open(instance.sockets);
  if ('message' in opened) return opened;
  if (instance.secrets !== null) {
    const unsealed = openSecrets(instance.secrets);
    if ('problems' in unsealed) {
      const texts = unsealed.problems.map(({ name, message }) => (name === null ? message : `${name}: ${message}`));
      return { message: `secrets: ${texts.join('; ')}` };
    }
    // The knot deletes this file as soon as it has read it.
    rmSync(secrets, { force: true });
    writeFileSync(secrets, encodeSecrets(unsealed.opened), { mode: 0o600, flag: 'wx' });
  }
  return { plan, fds: opened.fds };
}
