import { formatDuration } from '../../../base/durations.ts';
import { formatBytes } from '../../../base/quantities.ts';
import { call } from '../../../client/call.ts';
import { exits } from '../../../client/exits.ts';
import { type ImageView, needsAttention, type ShareView, stateText } from '../../../sync/api.ts';
import { shareOf } from '../../../sync/image/path.ts';
import { plain, plainText } from '../../../terminal/plain.ts';
import { aligned } from '../../../terminal/table.ts';
import type { Session } from '../../remote/session.ts';

export async function status(
  { cluster: agent }: Session,
  path: string | undefined,
  options: { readonly json: boolean },
): Promise<number> {
  const view = await call(agent, 'GET /v1/sync');
  const shares = view.shares.filter(({ name }) => path === undefined || name === shareOf(path));
  if (path !== undefined && shares.length === 0) throw new Error(`this host has no share /${shareOf(path)}`);
  const images = shares.flatMap((share) => share.images);
  const show = (value: object, lines: readonly string[], isFine: boolean): number => {
    if (options.json) process.stdout.write(`${JSON.stringify(value, null, 2)}\n`);
    else process.stdout.write(plainText(lines.map(plain)));
    return isFine ? exits.fine : exits.notFine;
  };
  const areFine = (all: readonly ImageView[]): boolean => !all.some(({ state }) => needsAttention(state));
  if (path !== undefined && (path !== `/${shareOf(path)}` || images.some((image) => image.path === path))) {
    const image = await call(agent, 'GET /v1/sync/image/*path', { params: { path: path.slice(1) } });
    return show(
      image,
      table(
        'HOST',
        image.nodes.map((node) => [node.host, node]),
      ),
      areFine(image.nodes),
    );
  }
  const lines = [...view.problems, ...shares.flatMap(shareLines)];
  const isFine = areFine(images) && [view, ...shares].every(({ problems }) => problems.length === 0);
  return show(
    { ...view, shares },
    lines.length === 0 ? ['This host has no share. See: stellwerk sync --help'] : lines,
    isFine,
  );
}

function shareLines({ name, directory, freeBytes, problems, images }: ShareView): readonly string[] {
  const shown = images.filter(({ state }) => state !== 'removed');
  const removed = shown.length < images.length ? `, ${images.length - shown.length} removed image(s)` : '';
  const rows =
    shown.length === 0
      ? []
      : table(
          'IMAGE',
          shown.map((image) => [image.path, image]),
        );
  return [
    `/${name}: ${directory === null ? 'unusable' : `${directory}, ${formatBytes(freeBytes ?? 0)} free${removed}`}`,
    ...[...problems, ...rows].map((line) => `  ${line}`),
  ];
}

function table(title: string, images: readonly (readonly [string, ImageView])[]): readonly string[] {
  return aligned([
    [title, 'ID', 'SIZE', 'SIGNER', 'SINCE', 'STATE'],
    ...images.map(([name, image]) => [
      name,
      image.id.slice(0, 12),
      formatBytes(image.bytes),
      image.signer,
      formatDuration(Math.max(0, Date.now() - image.since)),
      stateText(image),
    ]),
  ]);
}

export async function clean({ cluster: agent, print }: Session, options: { readonly plan: boolean }): Promise<number> {
  const { lines } = await (options.plan
    ? call(agent, 'GET /v1/sync/clean')
    : call(agent, 'POST /v1/sync/clean', { timeoutMs: 600_000 }));
  print(
    { plan: options.plan, lines },
    ...(lines.length === 0
      ? ['This host has no image.']
      : aligned(lines.map(({ action, path, reason }) => [action, path, reason].map(plain)))),
  );
  return exits.fine;
}
