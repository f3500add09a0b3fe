// What `move` and `remove` say before they give data up.

import type { AppView } from '../../apps/model/api.ts';
import type { VolumeView } from '../../apps/storage/model/view.ts';
import { formatBytes } from '../../base/quantities.ts';
import { ask } from '../../client/call.ts';
import { confirm } from '../../terminal/ask.ts';
import { tell } from '../../terminal/tell.ts';
import type { Session } from '../remote/session.ts';

interface Stored {
  readonly name: string;
  readonly host: string | null;
  readonly bytes?: number | null;
}

type Listed = Stored & Pick<VolumeView, 'state' | 'obstacle'>;

interface MoveWish {
  readonly host: string | undefined;
  readonly force: boolean;
  readonly empty: boolean;
  readonly useCopy: boolean;
}

/** Asks only if there are lines. They go where the question goes, also if the output is redirected. */
export async function confirmLoss(lines: readonly string[], question: string): Promise<void> {
  if (lines.length === 0) return;
  tell(...lines);
  await confirm(question);
}

function titleOf(app: string, { name, host, bytes }: Stored): string {
  const details = [bytes != null && formatBytes(bytes), host !== null && `on ${host}`].filter(Boolean).join(' ');
  return `${app}/${name}${details && ` (${details})`}`;
}

/** Empty if the options lose nothing that a plain `move` would keep. */
export function moveLoss(
  app: string,
  volumes: readonly Stored[],
  { host, force, empty, useCopy }: MoveWish,
): readonly string[] {
  const affected = [...new Map(volumes.map((each) => [each.name, each])).values()].filter(
    (each) => each.host !== null && (empty || useCopy || (force && host !== undefined && host !== each.host)),
  );
  if (affected.length === 0) return [];
  const target = host ?? 'the new host';
  const outdated = `continues with the copy on ${target}, even if that is outdated, and loses all writes since that copy`;
  const result = useCopy
    ? `${outdated}${empty ? '. Without a copy, it starts empty' : ''}`
    : empty
      ? `starts empty on ${target}, without any of its data`
      : `does not take its data along. It starts empty on ${target}, unless that host has a copy that can take over`;
  return [
    ...affected.map((each) => `${titleOf(app, each)} ${result}.`),
    'The present files are not deleted, but the app no longer uses them.',
  ];
}

/** Also has the volumes of a removed app. */
export async function listedVolumes(cluster: Session['cluster'], app: string): Promise<readonly Listed[]> {
  const reply = await ask(cluster, 'GET /v1/volumes', { query: { app } });
  return reply.ok ? reply.value.volumes : [];
}

/** Never empty, because a host that does not answer may have volumes that nobody lists. */
export function removalLoss(
  app: string,
  listed: readonly Listed[],
  view: Pick<AppView, 'processes' | 'idleVolumes'> | null,
): readonly string[] {
  const known: readonly Stored[] = [
    ...(view?.processes.flatMap(({ volumes }) => volumes) ?? []),
    ...(view?.idleVolumes ?? []),
  ];
  const lines = new Map(known.map((each) => [each.name, titleOf(app, each)]));
  for (const each of listed.filter(({ state }) => state !== 'removed')) {
    const isKept = each.state === 'ready' && each.obstacle === null;
    lines.set(
      each.name,
      `${titleOf(app, each)}: ${isKept ? 'can be brought back for a week' : 'may be gone for good'}`,
    );
  }
  return [
    `This deletes all volumes of ${app}, with their snapshots and copies.`,
    ...[...lines.values()].map((line) => `  ${line}`),
  ];
}
