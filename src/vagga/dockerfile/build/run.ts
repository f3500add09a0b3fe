// Performs RUN in the worker.
import { once } from 'node:events';
import { fchmodSync } from 'node:fs';
import { Socket } from 'node:net';
import { posix } from 'node:path';
import { createInterface } from 'node:readline';
import { toBytes } from '../../../base/byte-text.ts';
import { type ContainerSpec, containerAddon, isFailure, type NativeFailure } from '../../../native/container.ts';
import { groupsOf, homeFolder, userIds } from '../../../oci/user.ts';
import { proxyVariables } from '../../run/environment.ts';
import { plainSpec } from '../../run/process.ts';
import { programCandidates } from '../../run/words.ts';
import type { Run } from '../plan.ts';
import { makeFolders } from './copy-files.ts';
import { textIn } from './root-paths.ts';
import { type MountPlace, withMounts } from './run-mounts.ts';
import type { Input } from './tasks.ts';

export interface RunPlace extends MountPlace {
  onLine(line: string): void;
  /** Ends the program. */
  readonly signal: AbortSignal;
}

/** Those of Docker. */
const rootCapabilities = [
  ...['AUDIT_WRITE', 'CHOWN', 'DAC_OVERRIDE', 'FOWNER', 'FSETID', 'KILL', 'MKNOD', 'NET_BIND_SERVICE', 'NET_RAW'],
  ...['SETFCAP', 'SETGID', 'SETPCAP', 'SETUID', 'SYS_CHROOT'],
];

export async function run(action: Run, inputs: readonly Input[], place: RunPlace): Promise<void> {
  const { root } = place;
  const read = (file: string): string => textIn(root, file);
  const { uid = 0, gid: named } = userIds(action.user || '0', read) ?? {};
  const gid = named ?? 0;
  const others = action.user.includes(':') ? [] : groupsOf(uid, read('/etc/passwd'), read('/etc/group'));
  const secrets = action.mounts.flatMap((mount, index) => {
    const input = inputs[index];
    const value = input?.kind === 'secret' ? Buffer.from(input.value, 'base64').toString() : '';
    return mount.kind === 'secret' && mount.variable !== null ? [[mount.variable, value] as const] : [];
  });
  const env: Readonly<Record<string, string>> = Object.fromEntries([
    ['HOME', homeFolder(uid, read('/etc/passwd'))],
    ...proxyVariables(process.env),
    ...action.env,
    ...secrets,
  ]);
  makeFolders(root, toBytes(action.workdir), [uid, gid]);
  await withMounts(action, inputs, place, (mounts) =>
    execute(place, {
      ...plainSpec({
        argv: action.argv,
        programs: programCandidates(action.argv[0] ?? '', env.PATH).map((each) => posix.resolve(action.workdir, each)),
        env,
        cwd: action.workdir,
        namespaces: {
          user: false,
          mount: true,
          pid: true,
          ipc: true,
          uts: true,
          cgroup: false,
          net: !action.hasNetwork,
        },
      }),
      ...{ root, writableRoot: true, mounts, hostname: 'buildkitsandbox', uid, gid },
      supplementaryGroups: canSetGroups() ? [...new Set([gid, ...others])] : [],
      ...{ keepCapabilities: uid === 0 ? rootCapabilities : [], seccomp: 'default' },
    }),
  );
}

/** A user without subordinate ids cannot. */
function canSetGroups(): boolean {
  return textIn('', '/proc/self/setgroups').trim() !== 'deny';
}

async function execute({ onLine, signal }: RunPlace, spec: ContainerSpec): Promise<void> {
  signal.throwIfAborted();
  const addon = containerAddon();
  const pipe = addon.makePipe();
  if (isFailure(pipe)) throw new Error(pipe.message);
  const lines = createInterface({ input: new Socket({ fd: pipe.read, writable: false }) }).on('line', onLine);
  const drained = once(lines, 'close');
  // Programs of other users open it again as /dev/stdout.
  fchmodSync(pipe.write, 0o666);
  const started = addon.start({ ...spec, stdio: [-1, pipe.write, pipe.write] });
  addon.closeFd(pipe.write);
  if (isFailure(started)) throw new Error(startProblem(started, spec));
  const kill = (): void => void addon.pidfdSendSignal(started.pidfd, 9);
  signal.addEventListener('abort', kill);
  const [{ exitCode, signal: ending }] = await Promise.all([addon.waitPidfd(started.pidfd), drained]);
  signal.removeEventListener('abort', kill);
  addon.closeFd(started.pidfd);
  if (exitCode !== 0)
    throw new Error(exitCode === null ? `ended by signal ${ending}` : `ended with exit code ${exitCode}`);
}

function startProblem({ step, code, message }: NativeFailure, { argv, uid, gid }: ContainerSpec): string {
  if (step === 'execute' && code === 'ENOENT') return `${argv[0]} is not in the image`;
  if (step === 'execute' && code === 'ENOEXEC')
    return `${argv[0]} cannot run on this processor. For another architecture, use --builder docker`;
  if (step === 'set ids') return `the user ${uid}:${gid} is not among your ids; see /etc/subuid and /etc/subgid`;
  return message;
}
