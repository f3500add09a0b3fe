import { imageReader } from '../../../../apps/deployment/cluster/image-reader.ts';
import { keptRelease } from '../../../../apps/deployment/cluster/kept-release.ts';
import { instanceOf } from '../../../../apps/deployment/cluster/runs.ts';
import type { InstanceView } from '../../../../apps/model/api.ts';
import { containerOf } from '../../../../apps/model/contents.ts';
import { programIn } from '../../../../apps/model/programs.ts';
import { counted, formatBytes } from '../../../../base/quantities.ts';
import type { Cluster } from '../../../../client/cluster.ts';
import { exits, PartlyDone } from '../../../../client/exits.ts';
import { plainText } from '../../../../terminal/plain.ts';
import { progressLine } from '../../../../terminal/progress-line.ts';
import { programNamed } from '../../../apps/program-name.ts';
import type { RemoteOptions } from '../../../remote/options.ts';
import type { Session } from '../../../remote/session.ts';
import { alternativeText, type Mounts, volumesText, warningsOf } from './notes.ts';
import type { CopyRequest } from './paths.ts';
import { startProgram } from './program.ts';
import { emptyTally, type Tally } from './tally.ts';
import { copyIn, copyOut, InstanceError, MissingPrograms } from './transfer.ts';

export interface CopyOptions extends RemoteOptions {
  readonly host?: string;
  readonly followLink: boolean;
}

const progressMs = 250;

/** Returns the exit code. */
export async function copy(session: Session, request: CopyRequest, options: CopyOptions): Promise<number> {
  const { cluster, print } = session;
  const { direction } = request;
  const { app, part } = await programNamed(session, request.name);
  const instance = instanceOf(app, part, options.host);
  const title = `${app.name}/${instance.name} on ${instance.host}`;
  const mounts = (): Promise<Mounts | null> => mountsOf(cluster, app.name, instance).catch(() => null);
  const explained = async (error: Error): Promise<never> => {
    const lines = [error instanceof InstanceError ? `${title}: ${error.message}` : error.message];
    if (error instanceof MissingPrograms)
      lines.push(alternativeText(app.name, direction, await mounts(), request.remote));
    else if (error instanceof InstanceError && /Read-only file system/.test(error.message))
      lines.push(`Choose a writable folder.${volumesText(await mounts())}`);
    else if (!(error instanceof PartlyDone) && tally.bytes > 0) lines.push('The destination is unchanged.');
    // The names in it come from the instance.
    error.message = plainText(lines).trimEnd();
    throw error;
  };

  const tally = emptyTally();
  const start = (argv: readonly string[]) => startProgram(cluster, instance, argv);
  const transfer = { ...request, start, followsLink: options.followLink, tally };
  const { remote, local, changed } = await withProgress(
    title,
    tally,
    direction === 'in' ? copyIn(transfer) : copyOut(transfer),
  ).catch(explained);

  const warnings = [
    ...(direction === 'in' ? warningsOf(app, instance, await mounts(), remote) : []),
    ...(tally.special === 0 ? [] : [`Left out: ${counted(tally.special, 'special file')} (sockets, pipes, devices).`]),
    ...changed.map((line) => `The copy may be inconsistent: ${line}`),
  ];
  const [from, to] = direction === 'in' ? [local, `${remote} of ${title}`] : [`${remote} of ${title}`, local];
  print(
    { app: app.name, instance: instance.name, host: instance.host, direction, remote, local, ...tally, warnings },
    `Copied ${from} to ${to}: ${amountText(tally)}.`,
  );
  process.stderr.write(plainText(warnings.map((text) => `warning: ${text}`)));
  return changed.length === 0 ? exits.fine : exits.partly;
}

function amountText({ files, bytes }: Tally): string {
  return `${counted(files, 'file')}, ${formatBytes(bytes)}`;
}

async function withProgress<T>(title: string, tally: Tally, work: Promise<T>): Promise<T> {
  const line = progressLine(process.stderr);
  const timer = setInterval(() => line.show(`${title}: ${amountText(tally)}`), progressMs);
  try {
    return await work;
  } finally {
    clearInterval(timer);
    line.clear();
  }
}

async function mountsOf(
  cluster: Cluster,
  app: string,
  { name, release: number }: InstanceView,
): Promise<Mounts | null> {
  const release = await keptRelease(cluster, app, number);
  const program = programIn(release, name.replace(/\.\d+$/, ''));
  const container = program && (await containerOf(await imageReader(cluster, { number, release }, []), program));
  return container?.volumes ?? null;
}
