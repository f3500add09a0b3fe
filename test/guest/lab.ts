// An app whose processes do what a test tells them, and what the guest's kernel says about their cgroups.
import type { Project } from './cluster.ts';
import type { Guest } from './guest.ts';

/**
 * Runs the scripts that arrive in a FIFO. So the load comes from the program itself, and an idle one uses no CPU time at
 * all. The FIFO has a folder of its own because of fs.protected_fifos.
 */
const obey = `mkdir -p /tmp/lab; cd /tmp/lab; mkfifo receipt script
while :; do script=$(cat script); echo > receipt; sh -c "$script"; done`;

/** Answers a request with the id and the limits of its own cgroup, which a test cannot read in time while it is awake. */
const describeCgroup = `while read -r line && [ \${#line} -gt 1 ]; do :; done
printf 'HTTP/1.0 200 OK\\r\\n\\r\\n'; cd /sys/fs/cgroup; busybox stat -c %i .; cat memory.max cpu.weight`;

const usual = {
  memory: '64Mi',
  // As process 1, these programs would ignore the stop signal.
  init: true,
  port: 'none',
  place: { labels: { kernel: 'stock' } },
  update: { watch: '0s', 'ready-within': '10min' },
};

const processes = {
  hog: { ...usual, memory: '32Mi' },
  light: { ...usual, cpu: 0.2 },
  heavy: { ...usual, cpu: 0.6 },
  // The limit leaves the emulated processors to the keeper.
  writer: { ...usual, 'cpu-limit': 0.1, volumes: { '/first': 'first', '/second': 'second' } },
  web: {
    ...usual,
    run: ['/bin/busybox', 'nc', '-ll', '-p', '8080', '-e', '/bin/sh', '-c', describeCgroup],
    port: 8080,
    check: 'tcp',
    memory: '48Mi',
    cpu: 0.1,
    instances: { min: 0, 'sleep-after': '5s' },
  },
};

export type LabProcess = keyof typeof processes;

/** Copies would only take time from the emulator. */
const storage = { first: { copies: 0 }, second: { copies: 0 } };

export const lab: Project = {
  name: 'lab',
  command: obey,
  manifest: JSON.stringify({ image: './image', storage, processes }),
};

/** The parent of the cgroups of all containers. */
const scope = '/sys/fs/cgroup/system.slice/lithos.scope';

/** A pattern for the shell. */
export const cgroupOf = (process: LabProcess): string => `${scope}/app@lab:${process}-r*.scope`;

/** Returns when the process has read the script. It does so after the end of the previous one. */
export async function tell(guest: Guest, process: LabProcess, script: string): Promise<void> {
  // Without the receipt, the next script could enter the FIFO before the process has closed it, and be lost.
  await guest.must(`cd ${await folderOf(guest, process)} && cat > script && cat receipt`, { input: script });
}

/** The folder with the FIFO, as the guest sees it. */
export async function folderOf(guest: Guest, process: LabProcess): Promise<string> {
  const pid = `$(sort -n ${cgroupOf(process)}/cgroup.procs | head -n 1)`;
  return (await guest.until(`folder=/proc/${pid}/root/tmp/lab; [ -p $folder/script ] && echo $folder`)).trim();
}

/** Reads lines of the form `KEY NUMBER`, as in memory.events and cpu.stat. */
export function pairsIn(text: string): Readonly<Record<string, number>> {
  return Object.fromEntries([...text.matchAll(/^(\S+) (\d+)$/gm)].map(([, key, value]) => [key, Number(value)]));
}
