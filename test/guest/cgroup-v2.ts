// What depends on the controllers and the freezer of cgroup v2. Each test compares Stellwerk with the kernel's own files.
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import type { UsageView } from '../../src/apps/model/api.ts';
import type { SnapshotView } from '../../src/apps/storage/model/view.ts';
import { untilPasses } from '../support/until.ts';
import { deploy, type GuestCluster, guestAddress } from './cluster.ts';
import { type Guest, guestTimeoutMs } from './guest.ts';
import { cgroupOf, folderOf, type LabProcess, lab, pairsIn, tell } from './lab.ts';

const mebibyte = 2 ** 20;
const microsPerSecond = 1_000_000;
const trace = '/sys/kernel/tracing/instances/freezer';
const volumes = '/var/lib/stellwerk/volumes';

/** Frequent questions would keep the emulated agent too busy to answer any of them in time. */
const eventually = <T>(check: () => Promise<T>): Promise<T> =>
  untilPasses(check, { limitMs: guestTimeoutMs, intervalMs: 7_000 });

/** Call it in a `describe`. The tests are not a file of their own, because that would need another boot. */
export function cgroupTests(cluster: () => GuestCluster): void {
  let guest: Guest;
  const onWeb1 = (script: string): Promise<string> => cluster().onWeb1(script);
  const read = (process: LabProcess, file: string): Promise<string> => guest.must(`cat ${cgroupOf(process)}/${file}`);

  /** Its exit code is not 0 while the app has a problem. */
  const status = async (): Promise<string> =>
    (await cluster().web1.run('stellwerk status lab', { timeoutMs: guestTimeoutMs })).output;

  /** Leaves out warnings. */
  async function jsonOf<T>(command: string): Promise<readonly T[]> {
    const lines = (await onWeb1(`stellwerk ${command} --json`)).split('\n');
    return lines.filter((line) => line.startsWith('{')).map((line) => JSON.parse(line));
  }

  /** Repeats `step` in the process until the test ends, or until the result is called. `prefix` runs the shell. */
  async function keepDoing(process: LabProcess, step: string, prefix = ''): Promise<() => Promise<void>> {
    const folder = await folderOf(guest, process);
    const stop = async (): Promise<void> => {
      await guest.must(`rm -f ${folder}/busy`);
      await tell(guest, process, ':');
    };
    onTestFinished(stop, guestTimeoutMs);
    await guest.must(`: > ${folder}/busy`);
    await tell(guest, process, `${prefix} sh -c ': > /tmp/lab/begun; while [ -e /tmp/lab/busy ]; do ${step}; done'`);
    await guest.until(`rm ${folder}/begun`);
    return stop;
  }

  /** The newest value that the guest's agent offers to scrapers. */
  async function metric(name: string, matches: (labels: Readonly<Record<string, string>>) => boolean): Promise<number> {
    const token = '$(cut -d " " -f 3 /etc/verwalter/tokens)';
    const url = `http://${guestAddress}:8379/v1/metrics.json?pattern=^${name}$`;
    const { metrics }: { metrics: readonly { labels: Record<string, string>; value: number }[] } = JSON.parse(
      await guest.must(`curl -sSf -H "Authorization: Bearer ${token}" '${url}'`),
    );
    const found = metrics.filter(({ labels }) => matches(labels));
    expect(found, name).toHaveLength(1);
    return Number(found[0]?.value);
  }

  beforeAll(async () => {
    ({ guest } = cluster());
    await deploy(cluster(), lab);
  }, 2 * guestTimeoutMs);
  afterAll(() => onWeb1('stellwerk apps remove lab --volumes --yes'), guestTimeoutMs);

  it('kills the whole container at its memory limit, reports that, and starts it again', async () => {
    const folder = await folderOf(guest, 'hog');
    expect(await read('hog', 'memory.max')).toBe(`${32 * mebibyte}\n`);

    // Only a child grows, and the program would outlive it.
    await tell(guest, 'hog', 'tail /dev/zero');
    await guest.until(`[ ! -e ${folder} ]`);
    expect(pairsIn(await read('hog', 'memory.events'))).toMatchObject({ oom_group_kill: 1 });
    expect(await folderOf(guest, 'hog')).not.toBe(folder);

    const report = 'An instance of lab/hog was killed at its memory limit of 32 MiB and restarted';
    await eventually(async () => expect(await status()).toContain(report));
    const timeline = await eventually(async () => {
      const [answer] = await jsonOf<{ events: readonly object[] }>('events lab --kind out-of-memory');
      expect(answer?.events).not.toEqual([]);
      return answer?.events;
    });
    expect(timeline).toMatchObject([{ text: 'hog of r1 ran out of memory (limit: 32 MiB) on guest' }]);
    // The kernel counts each process, but this was one incident.
    expect(timeline?.[0]).not.toHaveProperty('count');
  });

  it('freezes only the writer of two volumes while it takes their snapshots', async () => {
    // The pause is too short for polling cgroup.events. The kernel traces each change of its line `frozen`.
    await guest.must(`mkdir ${trace}`);
    onTestFinished(async () => void (await guest.must(`rmdir ${trace}`)), guestTimeoutMs);
    // Without NTP, the clock `tai` is the time of day.
    await guest.must(`cd ${trace}; echo tai > trace_clock && echo 1 > events/cgroup/cgroup_notify_frozen/enable`);
    await keepDoing('writer', 'echo >> /first/rows; echo >> /second/rows');
    const sinceMs = Number(await guest.must('date +%s%3N'));

    // The keeper takes a set each minute. A slow emulator can reach the limit of the pause, which makes that set loose.
    const isExact = ({ atMs, set }: SnapshotView): boolean => atMs > sinceMs && set !== undefined && !set.isLoose;
    const { id, atMs, set } = await eventually(async () => {
      const [listed] = await jsonOf<{ snapshots: readonly SnapshotView[] }>('volumes snapshots lab/first');
      const found = listed?.snapshots.find(isExact);
      if (found === undefined) throw new Error(`no set from one moment: ${JSON.stringify(listed)}`);
      return found;
    });

    const pattern = /([\d.]+): cgroup_notify_frozen: .* path=(\S+) val=(\d)/g;
    const changes = [...(await guest.must(`cat ${trace}/trace`)).matchAll(pattern)].map(([, seconds, path, value]) => ({
      atMs: Math.floor(Number(seconds) * 1000),
      path,
      isFrozen: value === '1',
    }));
    expect(changes.filter(({ path }) => !path?.includes('/app@lab:writer-'))).toEqual([]);
    expect(changes.findLast((change) => change.atMs <= atMs)).toMatchObject({ isFrozen: true });
    expect(changes.find((change) => change.atMs > atMs)).toMatchObject({ isFrozen: false });

    const rowsIn = async (snapshot: string): Promise<number> =>
      Number(await guest.must(`wc -l < ${volumes}/.snapshots/lab/${snapshot}/data/rows`));
    const [firstRows, secondRows] = [await rowsIn(`first/${id}`), await rowsIn(`second/${set?.others[0]}`)];
    expect(secondRows).toBeGreaterThan(0);
    expect([0, 1]).toContain(firstRows - secondRows);

    await guest.until(`[ $(wc -l < ${volumes}/lab/second/rows) -gt ${secondRows} ]`);
  });

  it('divides a busy processor by the reserved cores', async () => {
    expect([await read('light', 'cpu.weight'), await read('heavy', 'cpu.weight')]).toEqual(['79\n', '235\n']);
    // The guest has two processors, and weights matter only on the same one.
    for (const process of ['light', 'heavy'] as const) await keepDoing(process, ':', 'taskset 1');
    const used = async (): Promise<readonly number[]> => {
      const files = `${cgroupOf('light')}/cpu.stat ${cgroupOf('heavy')}/cpu.stat`;
      return (await guest.must(`sed -n 's/^usage_usec //p' ${files}`)).trim().split('\n').map(Number);
    };
    const before = await used();
    // If this machine stalls the emulator, the guest charges that time to one side. A longer period evens it out.
    await eventually(async () => {
      const [light = 0, heavy = 0] = (await used()).map((micros, index) => micros - Number(before[index]));
      expect(light + heavy).toBeGreaterThan(8 * microsPerSecond);
      expect(heavy / light).toBeGreaterThan(2.7);
      expect(heavy / light).toBeLessThan(3.3);
    });
  });

  it('reports the memory and the CPU time that the kernel counts for a container', async () => {
    const ofCgroup = (name: string) => metric(name, ({ cgroup }) => /app@lab:light-r/.test(cgroup ?? ''));
    const ofApp = (name: string) => metric(name, ({ app, process }) => app === 'lab' && process === 'light');
    const top = async () => (await jsonOf<{ usage: UsageView }>('apps top lab'))[0]?.usage.processes.light;
    /** The kernel's counter stands still while the process is idle, so a scan must find exactly that value. */
    const idleCpu = () =>
      eventually(async () => {
        const kernel = Number(pairsIn(await read('light', 'cpu.stat')).usage_usec);
        expect(await ofCgroup('cgroup.cpu.usage')).toBe(kernel);
        return kernel;
      });

    const kernelBefore = await idleCpu();
    // The app's counter follows one scan later, and then its cores are zero.
    await eventually(async () => expect((await top())?.cores).toBe(0));
    const appBefore = await ofApp('app.cpu');
    // Files in /dev/shm count towards the working set. Those in the cache of a disk do not.
    await tell(
      guest,
      'light',
      `head -c ${16 * mebibyte} /dev/zero > /dev/shm/ballast; head -c ${4 * mebibyte} /dev/zero > /cached`,
    );
    const stop = await keepDoing('light', 'sleep 0.2');
    await eventually(async () => expect((await top())?.cores).toSatisfy((cores: number) => cores > 0 && cores < 1));
    await stop();

    const kernelAfter = await idleCpu();
    expect(kernelAfter).toBeGreaterThan(kernelBefore);
    await eventually(async () => expect((await ofApp('app.cpu')) - appBefore).toBe(kernelAfter - kernelBefore));
    await eventually(async () => {
      const current = Number(await read('light', 'memory.current'));
      const cached = Number(pairsIn(await read('light', 'memory.stat')).inactive_file);
      expect(cached).toBeGreaterThan(0);
      expect(current - cached).toBeGreaterThan(16 * mebibyte);
      expect(await ofCgroup('cgroup.memory.current')).toBe(current);
      expect((await top())?.memoryBytes).toBe(current - cached);
    });
    expect(await ofApp('app.memory.limit')).toBe(Number(await read('light', 'memory.max')));
  });

  it('empties the cgroup of a sleeping process, and wakes it there with its limits', async () => {
    const cgroup = cgroupOf('web');
    const untilEmpty = () =>
      guest.until(`grep -x 'populated 0' ${cgroup}/cgroup.events && grep -x 'anon 0' ${cgroup}/memory.stat`);
    const cpuMicros = async () => Number(pairsIn(await read('web', 'cpu.stat')).usage_usec);

    await untilEmpty();
    const asleepMicros = await cpuMicros();
    await eventually(async () => expect(await status()).toMatch(/web +asleep/));
    expect(await cpuMicros()).toBe(asleepMicros);

    const answer = await onWeb1(`curl -sSf -H 'Host: lab.apps.test' http://127.0.0.1/`);
    const id = Number(await guest.must(`stat -c %i ${cgroup}`));
    expect(answer.trim().split('\n').map(Number)).toEqual([id, 48 * mebibyte, 40]);
    await untilEmpty();
    expect(await cpuMicros()).toBeGreaterThan(asleepMicros);
  });
}
