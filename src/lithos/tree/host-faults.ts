// What keeps containers from working on this host. The tree lists it in its status, and the agent reports it.
import { type Advice, advice, adviceText, command } from '../../base/advice.ts';
import type { MasterConfig } from '../config/master-config.ts';
import { readIfThere } from '../instance/state-dirs.ts';
import type { HostFault } from './status.ts';

export interface KernelCgroups {
  /** The text of /proc/cgroups. */
  readonly v1: string | null;
  /** The text of cgroup.controllers in /sys/fs/cgroup; null: the host does not use cgroup v2 alone. */
  readonly v2: string | null;
}

export function readKernelCgroups(): KernelCgroups {
  return { v1: readIfThere('/proc/cgroups'), v2: readIfThere('/sys/fs/cgroup/cgroup.controllers') };
}

export function kernelHasMemoryController({ v1, v2 }: KernelCgroups): boolean {
  return v2 === null ? !/^memory\s.*\s0$/m.test(v1 ?? '') : /\bmemory\b/.test(v2);
}

type Master = Pick<MasterConfig, 'path' | 'cgroupName' | 'cgroupControllers'>;

/** Explains why a tree cannot limit memory. `master` is null if no tree runs. */
export function memoryFault(master: Master | null, kernel: KernelCgroups): HostFault {
  const fault = (cause: string, fix: Advice): HostFault => ({
    feature: 'memoryLimit',
    detail: `containers get no memory limit: ${cause}`,
    fix: adviceText(fix),
    stopsApps: true,
  });
  if (master === null || !kernelHasMemoryController(kernel)) {
    return fault(
      'the memory controller of cgroups is not enabled in the kernel',
      'add cgroup_enable=memory to the kernel command line (Raspberry Pi OS: /boot/firmware/cmdline.txt), remove cgroup_disable=memory if it is there, and reboot',
    );
  }
  const restart = advice`then run: ${command('systemctl', 'restart', 'lithos-tree')}`;
  if (master.cgroupName === null)
    return fault(`cgroup-name is null in ${master.path}`, advice`remove that key, ${restart}`);
  if (master.cgroupControllers.length > 0 && !master.cgroupControllers.includes('memory')) {
    return fault(
      `cgroup-controllers in ${master.path} omits the memory controller`,
      advice`add memory to that list or remove the key, ${restart}`,
    );
  }
  return fault(
    'the supervisor cannot use the memory controller of cgroups',
    'mount /sys/fs/cgroup writable, and delegate the controller to the supervisor; its master.log has the reason',
  );
}
