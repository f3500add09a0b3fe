import type { Command } from 'commander';
import { allOf, programLine } from '../../src/cli/program/command-lines.ts';

/** Commands that take no cluster, with all their subcommands. Every other command must behave as a remote command. */
const localCommands = [
  ...['setup', 'doctor', 'backup', 'restore', 'agent', 'cantal-agent', 'receive', 'quickstart', 'completion'],
  ...['pool', 'upgrade', 'hosts reboot', 'keys replace'],
  ...['init', 'vagga', 'lithos', 'sync check', 'sync place', 'cantal once', 'cantal values', 'cantal graphite-bridge'],
  ...['backups recover', 'backups expire', 'backups export-image'],
  ...['check', 'defaults', 'schedule', 'render', 'replay', 'simulate'].map((name) => `verwalter ${name}`),
];

const hash = 'a'.repeat(64);

/** Valid arguments of the remote commands that require some, for a project folder. */
const sampleArguments: Readonly<Record<string, readonly string[]>> = {
  promote: ['staging'],
  scale: ['web=1'],
  exec: ['shop', 'true'],
  run: ['shop', 'true'],
  forward: ['shop/db'],
  move: ['shop/web', 'web1'],
  remove: ['shop'],
  delegate: ['shop', 'shop.test/blog', 'blog'],
  'apps lock': ['shop', '--reason', 'a test'],
  'connections allow': ['blog', 'shop/db'],
  'connections revoke': ['blog', 'shop/db'],
  'volume snapshots': ['shop/data'],
  'volume restore': ['shop/data', '--at', 'now'],
  'volume fetch': ['shop/data', 'file'],
  'volume export': ['shop/data'],
  'volume import': ['shop/data'],
  'volume rename': ['shop/data', 'store'],
  'volume remove': ['shop/data'],
  'acme dns': ['rfc2136'],
  'acme bind': ['key-1'],
  'notify add': ['https://chat.test/hook', '--no-test'],
  'notify remove': ['chat'],
  silence: ['disk-full'],
  drain: ['web1'],
  undrain: ['web1'],
  forget: ['web1'],
  'backups setup': ['/mnt/backups'],
  'backups forget': ['0123abcd', '--yes'],
  'backups restore': ['shop/data'],
  'sync push': ['.:/images/a'],
  'sync remove': ['/images/a'],
  'verwalter action': ['{}'],
  'verwalter explain': ['shop'],
  'verwalter diff': [hash, hash],
  'verwalter pull': ['pulled'],
};

/** The exceptions of docs/commands.md. */
const unreachableCodes: Readonly<Record<string, number>> = {
  exec: 124,
  run: 124,
  'verwalter explain': 1,
  'verwalter diff': 2,
};

export interface RemoteCommand {
  /** Without `stellwerk`, such as "sync status". */
  readonly name: string;
  readonly command: Command;
  readonly args: readonly string[];
  /** Its exit code if no agent answers. */
  readonly unreachable: number;
}

function nameOf(command: Command): string {
  return command.parent?.parent ? `${nameOf(command.parent)} ${command.name()}` : command.name();
}

export const remoteCommands: readonly RemoteCommand[] = allOf(await programLine('stellwerk'))
  .filter(({ commands }) => commands.length === 0)
  .map((command) => ({ command, name: nameOf(command) }))
  .filter(({ name }) => !localCommands.some((local) => `${name} `.startsWith(`${local} `)))
  .map(({ command, name }) => ({
    command,
    name,
    args: sampleArguments[name] ?? [],
    unreachable: unreachableCodes[name] ?? 3,
  }));
