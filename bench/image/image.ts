// What a large image costs: a deployment of one changed file, and ADD of its tar file.
import { join } from 'node:path';
import { clusterObstacle, DeployCluster } from '../../test/support/cluster/deploy-cluster.ts';
import { chosenParts } from '../parts.ts';
import { type BenchRow, benchRow } from '../row.ts';
import { measureAdd } from './add.ts';
import { type ImageSize, writeRootArchive } from './archive.ts';
import { measureChanges } from './change.ts';

const bench = 'image';
const tiny: ImageSize = { files: 0, bytes: 0 };
const large: ImageSize = { files: 35_000, bytes: 600 * 2 ** 20 };
/** The bytes stay the same, so that it shows the cost of entries. */
const many: ImageSize = { ...large, files: 350_000 };

const parts = { change, add, growth };

/** IMAGE_PART selects parts, and IMAGE_ROUNDS sets the rounds of each. */
export async function measure(): Promise<readonly BenchRow[]> {
  const obstacle = clusterObstacle();
  if (obstacle !== null) throw new Error(obstacle);
  const wanted = chosenParts('IMAGE_PART', Object.keys(parts), ['change', 'add']);
  const rows: BenchRow[] = [];
  for (const [name, part] of Object.entries(parts)) {
    if (!wanted.includes(name)) continue;
    const cluster = new DeployCluster(1);
    try {
      rows.push(...(await part(cluster)));
    } finally {
      await cluster.stop();
    }
  }
  return rows;
}

function roundsOr(usual: number): number {
  return Number(process.env.IMAGE_ROUNDS ?? usual);
}

function archiveOf({ dir }: DeployCluster, size: ImageSize): string {
  const file = join(dir, `${size.files}.tar`);
  writeRootArchive(file, size);
  return file;
}

async function change(cluster: DeployCluster): Promise<readonly BenchRow[]> {
  const archives = [large, tiny].map((size) => archiveOf(cluster, size));
  await cluster.start();
  const [own, peer] = await measureChanges(cluster, archives, roundsOr(5));
  const figure = 'deployment of one changed file, 600 MiB in 35 000 files';
  const row = { bench, figure, value: own!.seconds, unit: 's', peer: 'a tiny image', peerValue: peer!.seconds };
  return [benchRow(row, { maxRatio: 1.5 })];
}

function add(cluster: DeployCluster): readonly BenchRow[] {
  const { seconds, peerSeconds } = measureAdd(archiveOf(cluster, large), join(cluster.dir, 'add'), roundsOr(3));
  const figure = 'ADD of a tar file with 600 MiB in 35 000 files';
  const row = { bench, figure, value: seconds, unit: 's', peer: 'b2sum, tar -x', peerValue: peerSeconds };
  return [benchRow(row, { maxRatio: 2 })];
}

async function growth(cluster: DeployCluster): Promise<readonly BenchRow[]> {
  const archives = [many, large].map((size) => archiveOf(cluster, size));
  const [added, peerAdded] = archives.map((archive) => measureAdd(archive, `${archive}.add`, 1));
  await cluster.start();
  const [own, peer] = await measureChanges(cluster, archives, roundsOr(3));
  const row = (figure: string, unit: string, value: number, peerValue: number): BenchRow =>
    benchRow(
      { bench, figure: `350 000 files: ${figure}`, value, unit, peer: '35 000 files', peerValue },
      { maxRatio: many.files / large.files },
    );
  return [
    row('ADD', 's', added!.seconds, peerAdded!.seconds),
    row('deployment of one changed file', 's', own!.seconds, peer!.seconds),
    row('memory of that command', 'MiB', own!.mebibytes, peer!.mebibytes),
  ];
}
