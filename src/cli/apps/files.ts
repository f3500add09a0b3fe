// `apps files`: the written files that instances have left on their hosts.
import type { Command } from 'commander';
import { appView } from '../../apps/deployment/cluster/requests.ts';
import { writtenOf } from '../../apps/deployment/cluster/written.ts';
import type { DiscardedFiles } from '../../apps/storage/model/written.ts';
import { download } from '../../apps/storage/tar/client.ts';
import { withNotes } from '../../base/command-notes.ts';
import { formatBytes } from '../../base/quantities.ts';
import { timeText } from '../../base/time-text.ts';
import { exits, UsageError } from '../../client/exits.ts';
import { tell, warn } from '../../terminal/tell.ts';
import { type RemoteOptions, withRemoteOptions } from '../remote/options.ts';
import { onCluster, type Session } from '../remote/session.ts';
import { exitStatus, forApp } from './commands.ts';

interface FilesOptions extends RemoteOptions {
  readonly fetch?: string;
}

export function filesCommand(): Command {
  const command = withRemoteOptions(forApp('files', 'List or fetch the files that former instances have written'))
    .option('--fetch <id>', 'write these files to the standard output, as a tar archive')
    .action((named: string | undefined, options: FilesOptions) =>
      onCluster('apps files', options, async (session) => files(session, await session.appOr(named), options)),
    );
  return withNotes(command, {
    text: [
      'When an instance is replaced, the files that it has written outside its volumes stay on its host for a week, also after the removal of the app. A host whose disk is nearly full deletes them sooner, the oldest first.',
    ],
    exitStatus: exitStatus('success', 'a host does not answer, so the list may be incomplete'),
    examples: [
      ['stellwerk apps files shop', 'List what the former instances of shop have left.'],
      ['stellwerk apps files shop --fetch web-r7-0-1800000000000 > files.tar', 'Save the files of one of them.'],
    ],
  });
}

function lineOf({ id, host, discardedAt, folders }: DiscardedFiles): string {
  const data = folders.map(({ path, bytes }) => `${path} (${formatBytes(bytes)})`).join(', ');
  return `${id}   ${host}   discarded ${timeText(discardedAt)}   ${data || 'nothing that looks like data'}`;
}

async function files({ cluster, print }: Session, app: string, { fetch, json }: FilesOptions): Promise<number> {
  if (fetch !== undefined && (json || process.stdout.isTTY))
    throw new UsageError('--fetch writes a tar archive; redirect the output, and leave out --json');
  const { discarded, silent } = await writtenOf(cluster, app, { discarded: 'all' });
  if (discarded === undefined && (await appView(cluster, app)) === null) throw new Error(`there is no app ${app}`);
  warn(...Object.entries(silent).map(([host, reason]) => `${host} has not listed its files: ${reason}.`));
  if (fetch === undefined) {
    const lines = discarded?.map(lineOf) ?? [];
    print(
      { app, discarded: discarded ?? [], silent },
      ...(lines.length > 0 ? lines : [`${app} has no discarded files.`]),
    );
    return Object.keys(silent).length === 0 ? exits.fine : exits.partly;
  }
  const found = discarded?.find(({ id }) => id === fetch);
  if (found === undefined) throw new Error(`${app} has no discarded files ${fetch}. See:  stellwerk apps files ${app}`);
  await download(cluster, `${app}/written`, { host: found.host, discarded: found.id }, process.stdout);
  tell(`From ${found.name} of r${found.release} on ${found.host}.`);
  return exits.fine;
}
