import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Booted, repository } from './booted.ts';

/**
 * A block of the manual that starts with ```sh run HOST…. After the hosts, `if CASE` limits it to one case, `> NAME`
 * keeps the output, `< NAME` is the input, `until` waits for its success, and `partly` allows exit code 4.
 */
export interface Block {
  readonly line: number;
  readonly hosts: readonly string[];
  readonly script: string;
  readonly onlyIf: string | null;
  readonly into: string | null;
  readonly from: string | null;
  readonly waits: boolean;
  readonly mayEndPartly: boolean;
}

export const blockTimeoutMs = 240_000;

export function blocksOf(file: string): readonly Block[] {
  const page = readFileSync(join(repository, file), 'utf8');
  const pattern =
    /^ *```sh run ([\w ]+?)(?: if (\w+))?(?: > (\w+))?(?: < (\w+))?( until| partly)?\n([\s\S]*?)^ *```$/gm;
  return [...page.matchAll(pattern)].map(
    ({ index, 1: hosts = '', 2: onlyIf, 3: into, 4: from, 5: ending, 6: script }) => ({
      line: page.slice(0, index).split('\n').length,
      hosts: hosts.split(' '),
      script: script ?? '',
      onlyIf: onlyIf ?? null,
      into: into ?? null,
      from: from ?? null,
      waits: ending === ' until',
      mayEndPartly: ending === ' partly',
    }),
  );
}

/** Returns the output. `kept` has the outputs of earlier blocks by name. */
export async function runBlock(machine: Booted, block: Block, kept: Map<string, string>): Promise<string> {
  const { script, into, from, waits, mayEndPartly } = block;
  const input = from === null ? {} : { input: kept.get(from) ?? '' };
  // Capture only standard output, as a pipe would.
  const captured = into === null ? script : `{ ${script} } 2> /dev/null`;
  const whole = `set -e\n${mayEndPartly ? `{ ${captured} } || [ $? = 4 ]` : captured}`;
  const said = await (waits
    ? machine.until(whole, 180_000)
    : machine.must(whole, { timeoutMs: blockTimeoutMs, ...input }));
  if (into !== null) kept.set(into, said);
  process.stdout.write(said);
  return said;
}

/** Gives a new machine its identity. All of `names` resolve to the addresses of `connectMachines`. */
export async function nameMachine(machine: Booted, name: string, names: readonly string[], first = 1): Promise<void> {
  const lines = names.map((each, index) => `10.78.0.${index + first} ${each}`).join('\\n');
  // A copied disk has a machine id already.
  await machine.must(
    `rm -f /etc/machine-id /var/lib/dbus/machine-id; systemd-machine-id-setup
     hostname ${name}; echo ${name} > /etc/hostname; printf '127.0.0.1 localhost\\n${lines}\\n' > /etc/hosts
     systemctl start lithos-tree`,
  );
}
