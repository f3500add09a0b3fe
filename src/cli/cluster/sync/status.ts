import { formatBytes, formatDuration } from '../../../base/quantities.ts';
import { accepted, type ConnectionOptions, connect, exits } from '../../../client/connection.ts';
import {
  type CleanLine,
  type ClusterImage,
  type ImageView,
  needsAttention,
  type ShareView,
  type SyncView,
  stateText,
} from '../../../sync/api.ts';
import { shareOf } from '../../../sync/image/path.ts';
import { plain } from '../status-text.ts';

export async function status(
  path: string | undefined,
  options: ConnectionOptions & { readonly json: boolean },
): Promise<number> {
  const agent = connect(options);
  const view = accepted(await agent.get('/v1/sync')) as SyncView;
  const shares = view.shares.filter(({ name }) => path === undefined || name === shareOf(path));
  if (path !== undefined && shares.length === 0) throw new Error(`this node has no share /${shareOf(path)}`);
  const images = shares.flatMap((share) => share.images);
  const show = (value: object, lines: readonly string[], isFine: boolean): number => {
    if (options.json) process.stdout.write(`${JSON.stringify(value, null, 2)}\n`);
    else print(lines);
    return isFine ? exits.fine : exits.notFine;
  };
  const areFine = (all: readonly ImageView[]): boolean => !all.some(({ state }) => needsAttention(state));
  if (path !== undefined && (path !== `/${shareOf(path)}` || images.some((image) => image.path === path))) {
    const image = accepted(await agent.get(`/v1/sync/image${path}`)) as ClusterImage;
    return show(
      image,
      table(
        'NODE',
        image.nodes.map((node) => [node.host, node]),
      ),
      areFine(image.nodes),
    );
  }
  const lines = [...view.problems, ...shares.flatMap(shareLines)];
  const isFine = areFine(images) && [view, ...shares].every(({ problems }) => problems.length === 0);
  return show(
    { ...view, shares },
    lines.length === 0 ? ['This node has no share. See: stellwerk sync --help'] : lines,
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
  return columns([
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

function columns(rows: readonly (readonly string[])[]): readonly string[] {
  const widths = rows[0]?.map((_, column) => Math.max(...rows.map((row) => row[column]?.length ?? 0))) ?? [];
  return rows.map((row) =>
    row
      .map((cell, column) => cell.padEnd(widths[column] ?? 0))
      .join('  ')
      .trimEnd(),
  );
}

function print(lines: readonly string[]): void {
  for (const line of lines) process.stdout.write(`${plain(line)}\n`);
}

export async function clean(options: ConnectionOptions & { readonly plan: boolean }): Promise<number> {
  const agent = connect(options);
  const reply = await (options.plan
    ? agent.get('/v1/sync/clean')
    : agent.post('/v1/sync/clean', {}, { timeoutMs: 600_000 }));
  const { lines } = accepted(reply) as { readonly lines: readonly CleanLine[] };
  print(
    lines.length === 0
      ? ['This node has no image.']
      : columns(lines.map(({ action, path, reason }) => [action, path, reason])),
  );
  return exits.fine;
}
