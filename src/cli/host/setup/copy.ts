// Gives a machine that has a copy of another host's disk its own identity.

import { randomBytes } from 'node:crypto';
import { existsSync, lstatSync, rmSync, statSync } from 'node:fs';
import { peerLink } from '../../../agent/peers/link.ts';
import { removalContract } from '../../../agent/removal/contract.ts';
import { removedRecords } from '../../../agent/removal/records.ts';
import { masterOf } from '../../../apps/setup/host-files.ts';
import { splitAddr } from '../../../base/address.ts';
import { replaceFile } from '../../../base/replace-file.ts';
import { shortHostname } from '../../../base/short-hostname.ts';
import { readTextFile } from '../../../base/text-file.ts';
import { readKeys } from '../../../features/access/identity.ts';
import { addRecord, removeInstances } from '../../../features/backups/command/host/detach.ts';
import { volumesDirOf, volumesIn } from '../../../features/backups/state/volumes.ts';
import { askPeer } from '../../../http/peers/ask-peer.ts';
import { answerAt } from '../../../lithos/machine/answers.ts';
import { hasAddress, presentMachine } from '../../../lithos/machine/present.ts';
import { differenceOf, type MachineRecord, machineFile, readMachineRecord } from '../../../lithos/machine/record.ts';
import { newTunnelKey, tunnelKeyFile } from '../../../lithos/tunnel/keys.ts';
import { asidePathOf } from '../../../lithos/volumes/identity.ts';
import { renameFolder } from '../../../lithos/volumes/pool.ts';
import { recordPathOf, refuseNewerRecord } from '../../../lithos/volumes/record.ts';
import type { AgentConfig } from './agent-config.ts';
import { type CopyRole, copyLines, roleOfCopy } from './copy-plan.ts';
import { type OptionValue, withOptions } from './options-text.ts';
import { run } from './programs.ts';
import { newToken, writeSecret } from './secrets.ts';
import { agentOwner, stopAgent } from './service.ts';

export interface Copy {
  readonly role: CopyRole | 'same';
  readonly record: MachineRecord;
  /** An agent of its cluster that answers. */
  readonly member: string | undefined;
}

export interface CopyWish {
  readonly given: CopyRole | undefined;
  readonly address: string | undefined;
  readonly join: string | undefined;
}

type Say = (line: string) => void;

/** Null: this machine is no copy. Changes nothing. */
export async function examineCopy(
  { options }: AgentConfig,
  { given, address, join }: CopyWish,
  say: Say,
): Promise<Copy | null> {
  const record = existsSync(options.lithosMaster)
    ? readMachineRecord(masterOf(options.lithosMaster).processesDir, say)
    : null;
  const machine = presentMachine();
  if (record === null || differenceOf(record, machine) === null) {
    if (given !== undefined) say('This machine is not known as a copy of another host, so --as has no effect.');
    return null;
  }
  const addrs = [record.host.addr, ...record.members];
  const answers = await Promise.all(
    addrs.map((addr) => (hasAddress(splitAddr(addr)?.host ?? '') ? null : answerAt(addr))),
  );
  const member = join ?? addrs.find((_, index) => answers[index] === 'open');
  const mayRun =
    answers[0] === 'refused' &&
    answers.includes('open') &&
    !(await isRemoved(record, addrs[answers.indexOf('open')], options));
  const role = roleOfCopy({
    mayRun,
    ...{ original: record.host, answer: answers[0] ?? null, member, hostname: shortHostname() },
    ...{ hasSameId: machine.machineId === record.machineId, given, address },
  });
  return { role, record, member };
}

/** A blocked port for TLS uses up a part of it. */
const askMs = 10_000;
const maxAnswerBytes = 256 * 1024;

/** False also if no member tells. */
async function isRemoved(
  { host }: MachineRecord,
  member: string | undefined,
  options: AgentConfig['options'],
): Promise<boolean> {
  if (member === undefined || options.clusterKeyFile === undefined) return false;
  const [mode, keys] = [options.peerTls, readKeys(options.clusterKeyFile)];
  const link = peerLink({ mode, keys, cluster: { members: () => [] }, storageDir: null, log: () => {} });
  const request = { addr: member, timeoutMs: askMs, maxBytes: maxAnswerBytes };
  const answer = await askPeer(link.http, removalContract, 'GET /v1/forgotten', request).catch(() => null);
  await link.stop();
  return answer?.nodes.some(({ id }) => id === host.id) === true;
}

/** The record of the original stays, so the machine still does nothing, and an interrupted setup can take another role. */
export function giveIdentity({ role, record }: Copy, { options, file }: AgentConfig, say: Say): void {
  const { hostname } = record.host;
  for (const line of copyLines(role, hostname, volumesIn('/', volumesDirOf('/')))) say(line);
  stopAgent();
  const keyFile = tunnelKeyFile(options.lithosMaster);
  if (existsSync(keyFile)) replaceFile(keyFile, `${newTunnelKey()}\n`, { mode: 0o600, durable: true });
  if (role === 'same') return;
  if (presentMachine().machineId === record.machineId) replaceMachineId();
  const own: Readonly<Record<string, OptionValue>> = {
    'machine-id': null,
    hostname: role === 'replacement' && shortHostname() !== hostname ? hostname : null,
    ...(role === 'new' && { name: null }),
  };
  replaceFile(file, withOptions(readTextFile(file), own), { mode: statSync(file).mode & 0o777, durable: true });
}

/** systemd-machine-id-setup would take the id from D-Bus or the firmware, and so could choose the same one. */
function replaceMachineId(): void {
  const text = `${randomBytes(16).toString('hex')}\n`;
  const ofBus = '/var/lib/dbus/machine-id';
  if (lstatSync(ofBus, { throwIfNoEntry: false })?.isFile()) replaceFile(ofBus, text, { mode: 0o444, durable: true });
  replaceFile('/etc/machine-id', text, { mode: 0o444, durable: true });
  // journalctl looks in the folder of the new id.
  run('systemctl', 'restart', 'systemd-journald.service');
}

/** Call it when the cluster has accepted the machine and the options have its address, and before its agent starts. */
export function releaseCopy({ role, record }: Copy, { options }: AgentConfig, keys: readonly Uint8Array[]): void {
  const { id, hostname } = record.host;
  if (role === 'new') {
    removeInstances('/');
    setVolumesAside();
    if (options.tokenFile !== undefined) replaceToken(options.tokenFile, hostname);
  }
  if (role === 'replacement') {
    const [at, addresses] = [Date.now(), record.members.slice(0, 10)];
    const removal = { hostname, at, remaining: record.members.length + 1, addresses };
    addRecord(options.storageDir, keys, removedRecords.key(id), removal, at);
  }
  // They have read the id at their start. The tree must also forget the instances of the original before it may act.
  run('systemctl', 'try-restart', 'lithos-tree.service', 'stellwerk-keeper.service');
  rmSync(machineFile(masterOf(options.lithosMaster).processesDir), { force: true });
}

/** Under their own names, `volumes move` would prefer these folders to a current copy. */
function setVolumesAside(): void {
  const dir = volumesDirOf('/');
  const paths = volumesIn('/', dir).map((volume) => `${dir}/${volume}`);
  for (const path of paths) refuseNewerRecord(path);
  for (const path of paths) {
    renameFolder(path, asidePathOf(path, Date.now()));
    rmSync(recordPathOf(path), { force: true });
  }
}

function replaceToken(file: string, original: string): void {
  const line = `${`root@${shortHostname()}`.slice(0, 64)} admin ${newToken()}`;
  const isOfOriginal = (each: string): boolean => each.split(/\s/)[0] === `root@${original}`.slice(0, 64);
  const lines = readTextFile(file).split('\n');
  writeSecret(file, lines.map((each) => (isOfOriginal(each) ? line : each)).join('\n'), agentOwner().gid);
}
