// The subcommands that move files between a volume and the user's machine.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createWriteStream, statSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { Writable } from 'node:stream';
import { appView, requireActive } from '../../../apps/deployment/cluster/requests.ts';
import { titleOf, volumesOn } from '../../../apps/deployment/cluster/volumes.ts';
import { plainNamePattern } from '../../../apps/model/names.ts';
import type { Moment } from '../../../apps/storage/model/choose.ts';
import type { VolumesView, VolumeView } from '../../../apps/storage/model/view.ts';
import { download, upload } from '../../../apps/storage/tar/client.ts';
import { requireFiles } from '../../../apps/storage/tar/has-files.ts';
import type { TarResult } from '../../../apps/storage/tar/messages.ts';
import { timeText } from '../../../base/time-text.ts';
import { exits, UsageError } from '../../../client/exits.ts';
import { decompressed } from '../../../oci/compression.ts';
import { partsOf } from '../../../oci/place.ts';
import { tell } from '../../../terminal/tell.ts';
import type { RemoteOptions } from '../../remote/options.ts';
import type { Session } from '../../remote/session.ts';
import { createWhole } from '../create-whole.ts';
import { chosen, oneVolume, volumeName } from './requests.ts';
import { announce, promote, type ReplaceOptions } from './restore.ts';

export interface ReadOptions extends RemoteOptions {
  readonly at?: Moment;
}

const standardStream = '-';

/** Returns the function that writes the tar stream of the volume, or of one path in it. */
async function reader(session: Session, word: string, { at }: ReadOptions, path?: string) {
  const { view, volume } = await oneVolume(session, word);
  const [choice] = at === undefined ? [] : chosen([volume], at, view.silent);
  const host = choice?.host ?? (volume.state === 'lost' ? null : volume.host);
  if (host === null) throw new Error(`${titleOf(volume)} has no usable folder; for its last snapshot, add: --at now`);
  const query = { host, ...(choice && { snapshot: choice.snapshot.id }), ...(path !== undefined && { path }) };
  return { volume, read: (output: Writable) => download(session.cluster, titleOf(volume), query, output) };
}

function report({ print }: Session, volume: VolumeView, { snapshot, atMs }: TarResult, file: string): number {
  const source = `${titleOf(volume)} as of ${timeText(atMs)}${snapshot === null ? '' : `, snapshot ${snapshot}`}`;
  if (file === standardStream) tell(`From ${source}.`);
  else print({ app: volume.app, volume: volume.name, snapshot, atMs, file }, `${file} is from ${source}.`);
  return exits.fine;
}

function refuseJson(file: string, { json }: ReadOptions): void {
  if (file === standardStream && json) throw new UsageError('with --json, name a file for the data');
}

export async function exportVolume(session: Session, word: string, file: string, options: ReadOptions) {
  refuseJson(file, options);
  if (file === standardStream && process.stdout.isTTY) throw new UsageError('name a file, or redirect the output');
  const { volume, read } = await reader(session, word, options);
  const result = await (file === standardStream
    ? read(process.stdout)
    : createWhole(file, async (folder) => {
        const made = join(folder, 'tar');
        return [made, await read(createWriteStream(made, { mode: 0o600, flush: true }))];
      }));
  if (volume.log?.database)
    tell('note: To start PostgreSQL on these files, add --synchronous_standby_names= or its commits may wait forever.');
  return report(session, volume, result, file);
}

/** The files go to the user, without set-id bits. */
async function unpack(read: (output: Writable) => Promise<TarResult>, words: readonly string[]): Promise<TarResult> {
  // Without --ignore-zeros, tar would end before the stream does.
  const usual = ['-x', '-f', '-', '--ignore-zeros', '--no-same-owner', '--no-same-permissions'];
  const tar = spawn('tar', [...usual, ...words], { stdio: ['pipe', 'inherit', 'inherit'] });
  await once(tar, 'spawn').catch(() => Promise.reject(new Error('this needs the program tar')));
  const ended = once(tar, 'exit');
  const result = await read(tar.stdin).catch(async (error) => {
    tar.kill();
    await ended;
    throw error;
  });
  if ((await ended)[0] !== 0) throw new Error('tar could not unpack the files');
  return result;
}

export async function fetchPath(session: Session, [word = '', path = '', to]: readonly string[], options: ReadOptions) {
  const member = partsOf(path)?.join('/');
  if (!member) throw new UsageError(`${path}: expected a file or folder below the top of the volume`);
  refuseJson(to ?? '', options);
  const { volume, read } = await reader(session, word, options, member);
  if (to === standardStream) return report(session, volume, await unpack(read, ['-O']), to);
  const isInside = to === undefined || statSync(to, { throwIfNoEntry: false })?.isDirectory();
  const target = isInside ? join(to ?? '.', basename(member)) : to;
  const result = await createWhole(target, async (folder) => [
    join(folder, member),
    await unpack(read, ['-C', folder]),
  ]);
  return report(session, volume, result, target);
}

/** A new volume goes to the host of the app's other volumes. */
function hostForImport({ volumes }: VolumesView, name: string, wanted: string | undefined): string {
  const present = volumes.find((volume) => volume.name === name && volume.state !== 'lost')?.host;
  const others = [...new Set(volumes.filter(({ state }) => state === 'ready').map(({ host }) => host))];
  const host = wanted ?? present ?? (others.length === 1 ? others[0] : null);
  if (!host) throw new UsageError(`the volume "${name}" is new or lost; choose its host with --host`);
  return host;
}

export async function importVolume(
  session: Session,
  word: string,
  file: string,
  options: ReplaceOptions & { readonly host?: string; readonly allowEmpty?: boolean },
): Promise<number> {
  if (file === standardStream && process.stdin.isTTY) throw new UsageError('name a file, or redirect the input');
  const { app, name } = await volumeName(session, word);
  if (!plainNamePattern.test(name)) throw new UsageError(`${name}: use lower-case letters, digits and dashes`);
  const view = await volumesOn(session.cluster, app);
  requireActive(await appView(session.cluster, app));
  const host = hostForImport(view, name, options.host);
  const input = file === standardStream ? process.stdin : (await open(file)).createReadStream();
  try {
    const isNew = !view.volumes.some((volume) => volume.name === name && volume.host !== null);
    if (isNew) session.print({ app, volume: name, host }, `${app}/${name} is a new volume on ${host}.`);
    const off = isNew ? [] : await announce(session, app, [name], options);
    const tar = await decompressed(input);
    const empty = new Error(
      'the input is not a tar archive with files, so nothing was changed; to import an empty archive, add --allow-empty',
    );
    const { snapshot } = await upload(
      session.cluster,
      `${app}/${name}`,
      host,
      options.allowEmpty ? tar : requireFiles(tar, empty),
    );
    if (snapshot === null) throw new Error(`${host} has not named a snapshot`);
    session.print({ app, volume: name, host, snapshot }, `The archive is on ${host} as the snapshot ${snapshot}.`);
    return await promote(session, app, [{ name, host, snapshot }], { ...options, off });
  } finally {
    input.destroy();
  }
}
