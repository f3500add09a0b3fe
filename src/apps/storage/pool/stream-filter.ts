// Checks and rewrites a btrfs send stream of version 1 before `btrfs receive` reads it. That program trusts its input:
// it accepts any path, and takes any subvolume of the file system as a parent or as a source of clones.
import { crc32c } from '../../../base/crc32c.ts';
import { appId, appIdCount } from '../../model/app-sandbox.ts';
import { KeeperError } from '../model/keeper-api.ts';

export const streamHeader = Buffer.from('btrfs-stream\0\x01\0\0\0', 'latin1');

/** As in fs/btrfs/send.h of Linux. */
export const commands = {
  subvolume: 1,
  snapshot: 2,
  mkfile: 3,
  mkdir: 4,
  mknod: 5,
  mkfifo: 6,
  symlink: 8,
  rename: 9,
  link: 10,
  setXattr: 13,
  removeXattr: 14,
  write: 15,
  clone: 16,
  chmod: 18,
  chown: 19,
  end: 21,
} as const;

export const attributes = {
  uuid: 1,
  transaction: 2,
  inode: 3,
  mode: 5,
  uid: 6,
  gid: 7,
  device: 8,
  xattrName: 13,
  xattrData: 14,
  path: 15,
  pathTo: 16,
  pathLink: 17,
  offset: 18,
  data: 19,
  cloneUuid: 20,
  cloneTransaction: 21,
  clonePath: 22,
  cloneOffset: 23,
  cloneLength: 24,
} as const;

const headerBytes = 10;
const maxCommandBytes = 64 * 1024;

export interface StreamRules {
  /** The name and the received UUID of the new subvolume. */
  readonly name: string;
  readonly uuid: Buffer;
  /** Of the parent on this host. Null: the stream must be a full one. */
  readonly parentUuid: Buffer | null;
  /** Of the subvolume on this host that has the earlier parts of the stream. */
  readonly appliedUuid?: Buffer | undefined;
  /** The first id of the app on the sender and on this host. */
  readonly fromId: number;
  readonly toId: number;
}

const noChecksum = Buffer.alloc(4);

/** CRC-32C as btrfs uses it here: it starts with 0, takes its own field as 0, and the result is not inverted. */
function checksum(command: Buffer): number {
  return crc32c(crc32c(crc32c(0, command, 0, 6), noChecksum), command, headerBytes);
}

type Attribute = readonly [key: number, value: Buffer];

export function encodeCommand(type: number, values: Iterable<Attribute>): Buffer {
  const all = [...values];
  const command = Buffer.allocUnsafe(all.reduce((sum, [, value]) => sum + 4 + value.length, headerBytes));
  let at = headerBytes;
  for (const [key, value] of all) {
    command.writeUInt16LE(key, at);
    command.writeUInt16LE(value.length, at + 2);
    at += 4 + value.copy(command, at + 4);
  }
  command.writeUInt32LE(command.length - headerBytes, 0);
  command.writeUInt16LE(type, 4);
  command.writeUInt32LE(checksum(command), 6);
  return command;
}

export function encodeNumber(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(8);
  bytes.writeBigUInt64LE(BigInt(value));
  return bytes;
}

export function refuse(reason: string): never {
  throw new KeeperError('invalid', `the stream is refused: ${reason}`);
}

function decode(command: Buffer): Map<number, Buffer> {
  const values = new Map<number, Buffer>();
  for (let at = headerBytes; at < command.length;) {
    const end = at + 4 > command.length ? Number.POSITIVE_INFINITY : at + 4 + command.readUInt16LE(at + 2);
    if (end > command.length || values.has(command.readUInt16LE(at))) refuse('a command is malformed');
    values.set(command.readUInt16LE(at), command.subarray(at + 4, end));
    at = end;
  }
  return values;
}

function checkPath(bytes: Buffer | undefined): void {
  if (bytes === undefined) return;
  const path = bytes.toString('latin1');
  if (path.startsWith('/') || path.includes('\0') || (path.includes('..') && path.split('/').includes('..')))
    refuse(`the path ${JSON.stringify(path.slice(0, 200))} leaves the volume`);
}

/** Ids outside the app's range become its `nobody`, which is how its containers have seen them. */
export function translateId(id: number, fromId: number, toId: number): number {
  return toId + appId(id >= fromId ? id - fromId : appIdCount);
}

/** An ACL has a version of 4 bytes, then entries of a tag, permissions and an id. */
function translateAcl(acl: Buffer, { fromId, toId }: StreamRules): Buffer {
  const [namedUser, namedGroup] = [2, 8];
  const copy = Buffer.from(acl);
  for (let at = 4; at + 8 <= copy.length; at += 8) {
    if ([namedUser, namedGroup].includes(copy.readUInt16LE(at)))
      copy.writeUInt32LE(translateId(copy.readUInt32LE(at + 4), fromId, toId), at + 4);
  }
  return copy;
}

/** The returned function takes each command in turn, and returns what to pass on. */
function commandFilter(rules: StreamRules): (command: Buffer) => Buffer | null {
  /** The UUIDs of the sender in hex, and those that replace them. */
  const sources = new Map<string, Buffer>();
  return (command) => {
    const type = command.readUInt16LE(4);
    const values = decode(command);
    const value = (key: number, bytes?: number): Buffer => {
      const found = values.get(key);
      return found === undefined || found.length !== (bytes ?? found.length) ? refuse('a command is malformed') : found;
    };
    const number = (key: number): number => Number(value(key, 8).readBigUInt64LE());
    const rewrittenAs = (newType: number, ...changes: readonly Attribute[]): Buffer => {
      if (checksum(command) !== command.readUInt32LE(6)) refuse('a checksum is wrong');
      return encodeCommand(newType, new Map([...values, ...changes]));
    };
    const rewritten = (...changes: readonly Attribute[]): Buffer => rewrittenAs(type, ...changes);
    if (sources.size === 0) {
      const { name, uuid, parentUuid, appliedUuid } = rules;
      if (type !== (parentUuid === null ? commands.subvolume : commands.snapshot))
        refuse(parentUuid === null ? 'it is not a full stream' : 'it is not an incremental stream');
      if (parentUuid !== null) sources.set(value(attributes.cloneUuid, 16).toString('hex'), parentUuid);
      sources.set(value(attributes.uuid, 16).toString('hex'), uuid);
      const own: readonly Attribute[] = [
        [attributes.path, Buffer.from(name)],
        [attributes.uuid, uuid],
      ];
      const base = appliedUuid ?? parentUuid;
      if (base === null) return rewritten(...own);
      const transaction = values.get(attributes.cloneTransaction) ?? encodeNumber(0);
      return rewrittenAs(
        commands.snapshot,
        ...own,
        [attributes.cloneUuid, base],
        [attributes.cloneTransaction, transaction],
      );
    }
    if (type <= commands.snapshot || type > commands.end) refuse(`it has the command ${type}`);
    for (const key of [attributes.path, attributes.pathTo, attributes.clonePath]) checkPath(values.get(key));
    if (type !== commands.symlink) checkPath(values.get(attributes.pathLink));
    switch (type) {
      case commands.mknod:
        // Device 0 is the whiteout of overlayfs, which any user may create.
        return number(attributes.device) === 0 ? command : refuse('it creates a device');
      case commands.chown:
        return rewritten(
          ...[attributes.uid, attributes.gid].map(
            (key) => [key, encodeNumber(translateId(number(key), rules.fromId, rules.toId))] as const,
          ),
        );
      case commands.clone: {
        const source = sources.get(value(attributes.cloneUuid, 16).toString('hex'));
        return rewritten([attributes.cloneUuid, source ?? refuse('it clones from another volume')]);
      }
      case commands.setXattr:
      case commands.removeXattr: {
        const name = value(attributes.xattrName).toString('latin1');
        if (name.startsWith('user.')) return command;
        // Capabilities, security labels and trusted.* would have a meaning for the host.
        if (!/^system\.posix_acl_(access|default)$/.test(name)) return null;
        if (type === commands.removeXattr) return command;
        return rewritten([attributes.xattrData, translateAcl(value(attributes.xattrData), rules)]);
      }
      default:
        return command;
    }
  };
}

/**
 * Throws at the first command that breaks the rules. If the chunks are only a part of the stream, it gives them an end.
 * `onCut` then gets the bytes to put before the next part: the start of the stream, and that of the cut command.
 */
export async function* filterStream(
  chunks: AsyncIterable<Buffer>,
  rules: StreamRules,
  onCut: (carry: Buffer) => void,
): AsyncGenerator<Buffer> {
  const filter = commandFilter(rules);
  let first: Buffer | undefined;
  let rest: Buffer = Buffer.alloc(0);
  let phase: 'header' | 'commands' | 'ended' = 'header';
  for await (const chunk of chunks) {
    rest = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    const passed: Buffer[] = [];
    if (phase === 'header') {
      if (rest.length < streamHeader.length) continue;
      if (!rest.subarray(0, streamHeader.length).equals(streamHeader)) refuse('it is not a btrfs stream of version 1');
      passed.push(streamHeader);
      rest = rest.subarray(streamHeader.length);
      phase = 'commands';
    }
    let [at, unchangedFrom] = [0, 0];
    while (phase === 'commands' && rest.length >= at + headerBytes) {
      const bytes = headerBytes + rest.readUInt32LE(at);
      if (bytes > maxCommandBytes) refuse('a command is too long');
      if (at + bytes > rest.length) break;
      const command = rest.subarray(at, at + bytes);
      first ??= Buffer.from(command);
      const result = filter(command);
      if (result !== command) {
        passed.push(rest.subarray(unchangedFrom, at), ...(result === null ? [] : [result]));
        unchangedFrom = at + bytes;
      }
      if (command.readUInt16LE(4) === commands.end) phase = 'ended';
      at += bytes;
    }
    if (at > unchangedFrom) passed.push(rest.subarray(unchangedFrom, at));
    rest = rest.subarray(at);
    if (phase === 'ended' && rest.length > 0) refuse('it continues after its end');
    if (passed.length > 0) yield passed.length === 1 ? (passed[0] as Buffer) : Buffer.concat(passed);
  }
  if (phase === 'ended') return;
  onCut(Buffer.concat([streamHeader, first ?? refuse('it is incomplete'), rest]));
  yield encodeCommand(commands.end, []);
}
