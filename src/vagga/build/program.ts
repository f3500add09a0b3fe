import { closeSync, openSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { ContainerSpec, IdMapping } from '../../native/container.ts';
import type { StepOf } from '../config/steps.ts';
import { defaultPath } from '../run/environment.ts';
import { identityMap } from '../run/id-map.ts';
import { baseMounts } from '../run/mounts.ts';
import { plainSpec, runQuietly } from '../run/process.ts';
import { programCandidates, workFolder } from '../run/words.ts';
import { certificatesOf } from './certificates.ts';
import type { BuildJob, BuildState } from './job.ts';

/** The environment of build steps. */
export function buildEnvironment(job: BuildJob, state: BuildState): Readonly<Record<string, string>> {
  return Object.fromEntries([
    ['TERM', 'dumb'],
    ['HOME', '/tmp'],
    ['PATH', defaultPath],
    ...job.environment,
    ...Object.entries(certificatesOf(job.caCertificates).environment),
    ...state.env,
  ]);
}

/** Runs a program in the root, with stdout redirected to stderr. Throws unless it exits with 0. */
export async function runInRoot(
  job: BuildJob,
  state: BuildState,
  words: readonly string[],
  change: Partial<ContainerSpec> = {},
): Promise<void> {
  const env = buildEnvironment(job, state);
  const [program = ''] = words;
  const end = await runQuietly(
    plainSpec({
      argv: words,
      programs: programCandidates(program, env.PATH),
      env,
      cwd: '/work',
      root: job.root,
      writableRoot: true,
      namespaces: { user: false, mount: true, pid: true, ipc: true, uts: false, cgroup: false, net: false },
      mounts: [
        ...baseMounts(job.project, job.unmaskedProc),
        ...certificatesOf(job.caCertificates).mounts,
        ...[...state.binds].map(
          ([target, { source, readonly }]) => ({ kind: 'bind', source, target, readonly, exec: true }) as const,
        ),
      ],
      stdio: [-1, 2, 2],
      ...change,
    }),
  );
  if (!('kind' in end)) {
    const absent = end.step === 'execute' && end.code === 'ENOENT';
    throw new Error(absent ? `${program}: no such program in the container` : end.message);
  }
  if (end.exitCode !== 0) throw new Error(`${words.join(' ')}: ended with exit code ${end.exitCode}`);
}

/** Runs a program in the root and returns its stdout. It inherits stderr. */
export async function captureInRoot(job: BuildJob, state: BuildState, words: readonly string[]): Promise<string> {
  const { output, problem } = await withOutput(job, (fd) => runInRoot(job, state, words, { stdio: [-1, fd, 2] }));
  if (problem !== null) throw problem;
  return output;
}

/**
 * Runs a verbose program in the root, and prints its output to stderr only if it fails. Calls `watch` every second with
 * all output so far.
 */
export async function runSilently(
  job: BuildJob,
  state: BuildState,
  words: readonly string[],
  watch: (output: string) => void = () => {},
): Promise<void> {
  const { output, problem } = await withOutput(job, async (fd) => {
    const clock = setInterval(() => watch(readFileSync(`/proc/self/fd/${fd}`, 'utf8')), watchEveryMs);
    try {
      await runInRoot(job, state, words, { stdio: [-1, fd, fd] });
    } finally {
      clearInterval(clock);
    }
  });
  if (problem === null) return;
  process.stderr.write(output);
  throw problem;
}

const watchEveryMs = 1000;

async function withOutput(
  job: BuildJob,
  run: (fd: number) => Promise<void>,
): Promise<{ readonly output: string; readonly problem: Error | null }> {
  const file = join(dirname(job.root), '.output');
  const fd = openSync(file, 'a+');
  rmSync(file);
  try {
    const problem = await run(fd).then(
      () => null,
      (error: Error) => error,
    );
    return { output: readFileSync(`/proc/self/fd/${fd}`, 'utf8'), problem };
  } finally {
    closeSync(fd);
  }
}

export function shellWords(script: string): readonly string[] {
  return ['/bin/sh', '-exc', script];
}

export async function runAs(job: BuildJob, state: BuildState, step: StepOf<'RunAs'>): Promise<void> {
  const groups = step.supplementaryGids.map((text) => {
    if (!/^\d{1,10}$/.test(text)) throw new Error(`supplementary-gids: expected an id, found "${text}"`);
    return Number(text);
  });
  const net = step.isolateNetwork;
  const namespaces = { user: false, mount: true, pid: true, ipc: true, uts: false, cgroup: false, net };
  await runInRoot(job, state, shellWords(step.script), {
    cwd: workFolder(step.workDir, job.project, job.project),
    namespaces,
    uid: step.userId,
    gid: step.groupId,
    supplementaryGroups: groups,
    keepCapabilities: step.userId === 0 ? plainSpec({ argv: [], env: {}, cwd: '/', namespaces }).keepCapabilities : [],
    ...(step.externalUserId === null ? {} : nested(step.userId, step.externalUserId, namespaces)),
  });
}

/** A nested user namespace that maps its uid `inside` to our uid `outside`. Groups are unchanged. */
function nested(inside: number, outside: number, namespaces: ContainerSpec['namespaces']): Partial<ContainerSpec> {
  const uidMap: readonly IdMapping[] = [{ inside, outside, count: 1 }];
  const gidMap = identityMap(readFileSync('/proc/self/gid_map', 'utf8'));
  return { namespaces: { ...namespaces, user: true }, uidMap, gidMap };
}
