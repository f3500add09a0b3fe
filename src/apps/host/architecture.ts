import { readFileSync } from 'node:fs';
import { machinePlatform } from '../../oci/platform.ts';
import type { AppFacts } from '../model/host-facts.ts';

/** The names under which emulators register with binfmt_misc. */
const emulators = [
  ['qemu-x86_64', 'amd64'],
  ['rosetta', 'amd64'],
  ['qemu-aarch64', 'arm64'],
] as const;

/** The architectures of the programs that this host can start. */
export function hostArchitectures(): Pick<AppFacts, 'architecture' | 'emulated'> {
  const { architecture } = machinePlatform();
  return { architecture, emulated: emulators.find(([name, its]) => its !== architecture && isUsable(name))?.[1] };
}

/** Without the flag F, the kernel would look for the emulator inside the container. */
function isUsable(name: string): boolean {
  try {
    return /^enabled\n[\s\S]*^flags: \w*F/m.test(readFileSync(`/proc/sys/fs/binfmt_misc/${name}`, 'latin1'));
  } catch {
    return false;
  }
}
