import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, describe, expect, it } from 'vitest';
import { parseMeta, readValues } from '../../../src/cantal/values-file.ts';
import { processesOf } from '../../../src/lithos/instance/cgroup-processes.ts';
import { frameReader, startFrame } from '../../../src/lithos/instance/exec-frames.ts';
import { type LithosHost, lithosHost } from '../../support/lithos-host.ts';
import { skipped } from '../../support/skipped.ts';

// Uses the hierarchies of this host: v1, or v2 if it has controllers (lithos-cgroup2.test.ts boots a kernel with v2).
const isRoot = process.getuid?.() === 0;
const isUnified =
  existsSync('/sys/fs/cgroup/cgroup.controllers') &&
  readFileSync('/sys/fs/cgroup/cgroup.controllers', 'utf8').includes('memory');
const hasV1 = existsSync('/sys/fs/cgroup/memory/memory.limit_in_bytes');

let host: LithosHost;
afterEach(async () => {
  await host.endTree('SIGTERM');
  await host.remove();
});

async function runs(text: string, more = ''): Promise<number> {
  host = lithosHost(0);
  writeFileSync(host.master, readFileSync(host.master, 'utf8') + more);
  host.container('app', text);
  host.want({ app: 1 });
  await host.start();
  const running = await host.until('running', ({ containers: [each] }) => each?.phase === 'running' && each);
  return running.pid ?? -1;
}

/** Finds a file of the instance's cgroup in any hierarchy. Empty: there is none. */
function cgroupFile(file: string): string {
  const found = spawnSync('find', ['/sys/fs/cgroup', '-path', `*${host.cgroupName}*box:app.0.scope/${file}`], {
    encoding: 'utf8',
  });
  return found.stdout.trim().split('\n')[0] ?? '';
}

function limit(file: string): string {
  const path = cgroupFile(file);
  return path === '' ? 'not there' : readFileSync(path, 'utf8').trim();
}

/** What this kernel reads back after a soft limit of v1 was written. Recent kernels accept the value and ignore it. */
function storedSoftLimit(bytes: number): string {
  const probe = mkdtempSync('/sys/fs/cgroup/memory/soft-limit-');
  try {
    writeFileSync(join(probe, 'memory.soft_limit_in_bytes'), `${bytes}`);
    return readFileSync(join(probe, 'memory.soft_limit_in_bytes'), 'utf8').trim();
  } finally {
    rmdirSync(probe);
  }
}

const sleeper = 'executable: /usr/bin/sleep\narguments: ["100000"]\n';
const allLimits = `${sleeper}memory-limit: 64Mi
memory-high: 48Mi
cpu-shares: 512
cpu-limit: 0.5
pids-limit: 20
`;

describe.skipIf(skipped(isRoot && (isUnified || hasV1), 'limits', 'needs root and cgroups with a memory controller'))(
  'limits',
  () => {
    // In v2 a container ends as a whole (memory.oom.group).
    it.skipIf(skipped(!isUnified, 'cgroup v1', 'this host has cgroup v2'))(
      'report a killed child while the program keeps running, and not for a successor in the same cgroup',
      async () => {
        const child = 'python3 -c "b = bytearray(200 << 20)"';
        const program = `executable: /usr/bin/sh\narguments: [-c, '${child}; sleep 100000']\nmemory-limit: 50Mi\n`;
        const pid = await runs(program);
        const after = await host.until(
          'told',
          ({ containers: [each] }) => each !== undefined && each.oomKills > 0 && each,
        );
        expect(after).toMatchObject({ phase: 'running', pid, restarts: 0 });
        expect(host.log()).toContain('box/app.0: out of memory: the kernel has killed 1 of its processes');

        // The tree removes a cgroup only after a moment. A child cgroup prevents that for as long as the test needs.
        const pin = join(dirname(cgroupFile('memory.oom_control')), 'pin');
        mkdirSync(pin);
        try {
          host.want({});
          await host.client().reload();
          await host.until('the end', ({ containers }) => containers.length === 0);
          host.container('app', sleeper);
          host.want({ app: 1 });
          await host.client().reload();
          await host.until('the successor', ({ containers: [each] }) => each?.phase === 'running');
          // The tree reads the counters once a second.
          await sleep(2_500);
        } finally {
          rmdirSync(pin);
        }
        expect((await host.status()).containers).toMatchObject([{ oomKills: 0 }]);
        expect(host.log().match(/out of memory: .*/g)).toEqual([expect.stringContaining('the container runs on')]);
      },
    );

    it.skipIf(skipped(!isUnified, 'cgroup v1', 'this host has cgroup v2'))(
      'apply to a further program, also after systemd has removed the cgroup in one hierarchy',
      async () => {
        const pid = await runs(allLimits);
        host.sandbox('allow-exec: true\n');
        // systemd moves the processes to the cgroup of their unit, and then removes the empty ones.
        const former = dirname(cgroupFile('pids.max'));
        const unit = join(dirname(former), 'unit.scope');
        const move = (from: string, to: string): void => {
          mkdirSync(to);
          for (const each of processesOf(from)) writeFileSync(join(to, 'cgroup.procs'), each);
          rmdirSync(from);
        };
        move(former, unit);
        const before = processesOf(unit);
        const socket = await host.client().exec('box/app.0', 'test');
        try {
          socket.write(startFrame(['/usr/bin/sh', '-c', 'echo entered; exec /usr/bin/cat']));
          const [first] = frameReader()((await once(socket, 'data'))[0]);
          expect(first?.payload.toString()).toBe('entered\n');
          const added = processesOf(unit).filter((each) => !before.includes(each));
          const cgroupsOf = (each: string | number): string => readFileSync(`/proc/${each}/cgroup`, 'utf8');
          expect(added.map(cgroupsOf)).toEqual([cgroupsOf(pid)]);
        } finally {
          socket.destroy();
          await host.until('the end of the session', () => processesOf(unit).length === before.length);
          move(unit, former);
        }
      },
    );

    it('apply to the cgroup of the instance, which contains the program from its start', async () => {
      await runs(
        allLimits.replace(sleeper, 'executable: /usr/bin/sh\narguments: [-c, "cat /proc/self/cgroup; sleep 100000"]\n'),
      );
      if (isUnified) {
        expect(limit('memory.max')).toBe(`${64 * 1024 ** 2}`);
        expect(limit('memory.high')).toBe(`${48 * 1024 ** 2}`);
        expect(limit('memory.oom.group')).toBe('1');
        expect(limit('cpu.weight')).toBe('20');
        expect(limit('cpu.max')).toBe('50000 100000');
      } else {
        expect(limit('memory.limit_in_bytes')).toBe(`${64 * 1024 ** 2}`);
        expect(limit('memory.soft_limit_in_bytes')).toBe(storedSoftLimit(48 * 1024 ** 2));
        expect(limit('cpu.shares')).toBe('512');
        expect(limit('cpu.cfs_quota_us')).toBe('50000');
      }
      expect(limit('pids.max')).toBe('20');
      // The container sees its own cgroup as the root, so it was moved there before it started.
      await host.until('its view', () => host.output().includes(isUnified ? '0::/\n' : ':memory:/\n'));
    });

    it('of 1 PiB of memory remove the limit of an earlier run', async () => {
      const pid = await runs(allLimits);
      host.container('free', `${sleeper}memory-limit: ${2 ** 50}\n`);
      writeFileSync(host.processes, 'app: { image: app, config: /config/free.yaml }\n');
      host.kill('SIGHUP');
      await host.until('the next run', ({ containers: [each] }) => each?.phase === 'running' && each.pid !== pid);
      expect(limit(isUnified ? 'memory.max' : 'memory.limit_in_bytes')).toMatch(/^(max|92233720368547\d+)$/);
    });

    it('on processes contain a fork bomb', async () => {
      const bomb = `import os, time
for n in range(100):
    try:
        if os.fork() == 0: time.sleep(1000)
    except BlockingIOError:
        print("stopped after", n, flush=True)
        break
time.sleep(1000)`;
      await runs(`executable: /usr/bin/python3\narguments: [-c, ${JSON.stringify(bomb)}]\npids-limit: 15\n`);
      await host.until('its complaint', () => /stopped after \d+/.test(host.output()));
      // Of 15 processes, the init and the program itself use two.
      expect(Number(/stopped after (\d+)/.exec(host.output())?.[1])).toBe(13);
    });

    it('on memory cause exits that status, ps, log and metrics report as OOM kills', async () => {
      await runs(
        'executable: /usr/bin/python3\narguments: [-c, "import time; time.sleep(0.3); b = bytearray(200 << 20)"]\nmemory-limit: 50Mi\nrestart-timeout: 60\n',
      );
      const end = await host.until('the end', ({ containers: [each] }) => each?.lastEnd);
      expect(end).toMatchObject({ oomKilled: true, signal: 9 });
      // The log and the metrics are updated after the status, which may take a while on a busy machine.
      const soon = { timeout: 30_000, interval: 50 };
      await expect.poll(() => host.log(), soon).toContain('box/app.0: out of memory: killed by the kernel');
      await expect.poll(() => host.log(), soon).toContain('ended by signal 9, out of memory');
      expect(host.lithos('ps', '-C', host.master, '--no-color').out).toMatch(/out of memory/i);
      await host.until('the metric', () => metric('processes.box.app.oom_kills') >= 1n);
      await expect
        .poll(() => readFileSync(join(host.dir, 'run', 'metrics.prom'), 'utf8'), soon)
        .toContain('lithos_process_oom_kills_total{sandbox="box",process="app"} 1');
      // Programs that search the environment of processes, like cantal, can find the metrics.
      expect(readFileSync(`/proc/${host.treePid()}/environ`, 'utf8')).toContain(`CANTAL_PATH=${host.dir}/run/metrics`);
    });

    it('that cannot be set prevent the start, unless the master config allows it', async () => {
      host = lithosHost(0);
      const controllers = 'cgroup-controllers: [memory]\n';
      if (isUnified) {
        // v2 provides only what the kernel supports, and only block devices can be limited.
        host.sandbox('io-max: { /dev/null: { read-bytes: 1000 } }\n');
      }
      writeFileSync(host.master, readFileSync(host.master, 'utf8') + (isUnified ? '' : controllers));
      host.container('app', `${sleeper}pids-limit: 10\nrestart-timeout: 0.2\n`);
      host.want({ app: 1 });
      await host.start();
      const end = await host.until('a refusal', ({ containers: [each] }) => each?.lastEnd?.failure);
      expect(end.message).toMatch(
        isUnified ? /limits do not hold: io\.max/ : /limits do not hold: controller pids is not available/,
      );
      await host.endTree('SIGTERM');
      writeFileSync(host.master, `${readFileSync(host.master, 'utf8')}limits-required: false\n`);
      await host.start();
      await host.until('running', ({ containers: [each] }) => each?.phase === 'running');
    });

    it('apply to containers started after the tree has re-executed itself', async () => {
      await runs(allLimits);
      const { startTimeMs } = await host.status();
      host.kill('SIGHUP');
      const before = await host.until(
        'a new image',
        (status) => status.startTimeMs > startTimeMs && status.containers[0],
      );
      // As the unit does. It needs CAP_SYS_RESOURCE, which the guest with cgroup v2 always has.
      spawnSync('choom', ['--adjust=-500', `--pid=${host.treePid()}`]);
      process.kill(before.pid ?? -1, 'SIGKILL');
      const after = await host.until(
        'a restart',
        ({ containers: [each] }) => (each?.restarts ?? 0) > 0 && each?.phase === 'running' && each,
      );
      expect(after.cgroup).toBe(before.cgroup);
      const [tree = 0, knot, program] = [host.treePid(), after.knotPid, after.pid].map((pid) =>
        Number(readFileSync(`/proc/${pid}/oom_score_adj`, 'utf8')),
      );
      expect([knot, program]).toEqual([tree, Math.max(0, tree)]);
      if (process.env.STELLWERK_ROOT !== undefined) expect(tree).toBe(-500);
      if (isUnified)
        expect(readFileSync(`${after.cgroup}/../supervisor.scope/memory.low`, 'utf8')).toBe(`${2 ** 25}\n`);
      expect(limit('pids.max')).toBe('20');
      expect(await host.endTree('SIGTERM')).toBe(0);
      const left = spawnSync('find', ['/sys/fs/cgroup', '-name', host.cgroupName], { encoding: 'utf8' }).stdout;
      expect(left).toBe('');
    });
  },
);

/** A counter in the tree's values files. */
function metric(name: string): bigint {
  const path = join(host.dir, 'run', 'metrics');
  const meta = parseMeta(readFileSync(`${path}.meta`));
  if (meta.kind === 'bad') throw new Error(meta.reason);
  const text = JSON.stringify(readValues(meta.meta, readFileSync(`${path}.values`)), (_, value) =>
    typeof value === 'bigint' ? `${value}` : value,
  );
  const found = new RegExp(`"metric":"${name}"[^}]*}[^}]*?"value":"?(\\d+)`).exec(text)?.[1];
  return BigInt(found ?? 0);
}
