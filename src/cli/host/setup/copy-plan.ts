// Decides what becomes of a machine that has a copy of another host's disk.
import type { MachineRecord } from '../../../lithos/machine/record.ts';

export const copyRoles = ['new', 'replacement'] as const;
export type CopyRole = (typeof copyRoles)[number];

export interface CopyFacts {
  readonly original: MachineRecord['host'];
  /** What is found at the address of the original. `refused`: a machine without an agent. */
  readonly answer: 'open' | 'refused' | null;
  /** An agent of the cluster that answers, as `IP:PORT`. */
  readonly member: string | undefined;
  /** A machine without an agent is at that address, and a member answers that has not removed the original. */
  readonly mayRun: boolean;
  readonly hostname: string;
  readonly hasSameId: boolean;
  /** The values of --as and --address. */
  readonly given: CopyRole | undefined;
  readonly address: string | undefined;
}

/** `same`: it is the original, with another interface. Throws if the facts do not tell, or if the role would do harm. */
export function roleOfCopy({
  original,
  answer,
  member,
  mayRun,
  hostname,
  hasSameId,
  given,
  address,
}: CopyFacts): CopyRole | 'same' {
  const name = original.hostname;
  const role = given ?? (answer === 'open' ? 'new' : undefined);
  if (role === undefined) {
    if (answer === null && hasSameId && hostname === name && address !== undefined) return 'same';
    throw new Error(
      [
        `this machine has a copy of the disk of ${name}, whose agent does not answer at ${original.addr}. Nothing was changed. Choose what it becomes:`,
        `  stellwerk setup --as new           a further host. Its volumes stay on its disk as old copies`,
        `  stellwerk setup --as replacement   ${name} itself, with the volumes on this disk. The original is removed from the cluster; switch it off first`,
      ].join('\n'),
    );
  }
  if (role === 'replacement' && answer === 'open')
    throw new Error(
      `the original ${name} still runs at ${original.addr}. Switch it off first, or add this machine as a further host: stellwerk setup --as new`,
    );
  if (role === 'replacement' && mayRun)
    throw new Error(
      `a machine answers at ${original.addr}, so ${name} may still run its programs without its agent. Switch it off. If that is another machine, first run on a member: stellwerk hosts remove ${name}`,
    );
  if (role === 'new' && member === undefined)
    throw new Error(
      `no host of the cluster of ${name} answers, so this machine cannot join it. Name one with --join, or run: stellwerk setup --as replacement`,
    );
  if (role === 'new' && hostname === name)
    throw new Error(
      `this machine has a copy of the disk of ${name}, and the same name. To add it as a further host, run: hostnamectl set-hostname NAME && stellwerk setup --as new`,
    );
  return role;
}

/** `volumes` are the folders on this disk, as `APP/VOLUME`. */
export function copyLines(role: CopyRole | 'same', name: string, volumes: readonly string[]): readonly string[] {
  const listed = volumes.join(', ');
  if (role === 'new')
    return [
      `This machine is a copy of ${name}. It becomes a new host, with its own machine id, tunnel key and token.`,
      ...(volumes.length === 0
        ? []
        : [
            `No app uses its files of ${listed}. They stay on its disk, and "stellwerk status" lists them as old copies.`,
          ]),
    ];
  return [
    role === 'same'
      ? `This machine continues as ${name}, with a new tunnel key. If another machine has the same disk, keep that one off.`
      : `This machine replaces ${name}, with its own machine id and tunnel key. The original is removed from the cluster.`,
    ...(volumes.length === 0
      ? []
      : [
          `Its files of ${listed} are those of the time of the disk image. If another host has later writes, the process waits, and "stellwerk status" shows the ways to continue.`,
        ]),
  ];
}
