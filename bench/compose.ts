// Starts and changes one Compose project with `stellwerk deploy` and with `docker compose up`.
import { spawn } from 'node:child_process';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ensureText } from '../src/apps/setup/files.ts';
import { tarOf } from '../test/apps/project/oci-archive.ts';
import { postgresVersion } from '../test/soak/apps/project.ts';
import { clusterObstacle, DeployCluster } from '../test/support/cluster/deploy-cluster.ts';
import { configFileOf, type OneLayerImage, serveImages } from '../test/support/cluster/registry.ts';
import { follow, succeed } from '../test/support/running.ts';
import { missingPrograms } from '../test/support/skipped.ts';
import { busyboxImage, postgresImage, redisImage } from '../test/support/stack-images.ts';
import { secondsOf } from './elapsed.ts';
import { itself, Peers } from './peers.ts';
import { need } from './programs.ts';
import { type BenchRow, median } from './row.ts';

const rounds = Number(process.env.COMPOSE_ROUNDS ?? 5);
/** Of the health checks. Docker waits this long before the first one. */
const interval = process.env.COMPOSE_INTERVAL ?? '1s';
/** Longer than an idle placer lives and than the router waits between reloads, as between real deployments. */
const restMs = 11_000;
const figures = ['first start of five services', 'one changed service'] as const;

/** web waits for api, which waits for db and redis, as does worker. Only web has the `version`. */
function composeFile(tag: string, version: number): string {
  const check = (test: string): string => `healthcheck: { test: ${test}, interval: ${interval}, retries: 600 }`;
  const server = `image: busybox:${tag}
    command: [sh, -c, "trap exit TERM; echo $$VERSION > /tmp/index.html; httpd -f -p 8080 -h /tmp & wait"]
    ${check('wget -q --spider http://127.0.0.1:8080/')}`;
  const stores = 'depends_on: { db: { condition: service_healthy }, redis: { condition: service_healthy } }';
  return `x-stellwerk: { update: { watch: 0s } }
services:
  web:
    ${server}
    environment: { VERSION: "${version}" }
    ports: ["8080"]
    depends_on: { api: { condition: service_healthy } }
  api:
    ${server}
    expose: ["8080"]
    ${stores}
  worker:
    image: busybox:${tag}
    command: [sh, -c, "trap exit TERM; touch /tmp/alive; sleep 86400 & wait"]
    ${check('test -e /tmp/alive')}
    ${stores}
  db:
    image: postgres:${tag}
    environment: { POSTGRES_PASSWORD: made-up }
    volumes: ["db:/var/lib/postgresql/data"]
    ${check('pg_isready -h 127.0.0.1')}
  redis:
    image: redis:${tag}
    volumes: ["redis:/data"]
    ${check('[CMD, redis-cli, ping]')}
volumes: { db: {}, redis: {} }
`;
}

export async function measure(): Promise<readonly BenchRow[]> {
  const postgres = postgresVersion();
  const obstacle = clusterObstacle() ?? missingPrograms('docker-registry', 'redis-server');
  if (obstacle !== null) throw new Error(obstacle);
  if (postgres === null) throw new Error('PostgreSQL is not installed (Debian package postgresql)');
  const made = await Promise.all([busyboxImage(), redisImage(), postgresImage(postgres)]);
  const cluster = new DeployCluster(1);
  const peers = new Peers();
  // With their own tag, the images replace none that Docker has.
  const tag = basename(cluster.dir).toLowerCase();
  const images = made.map((image) => ({ ...image, name: image.name.replace(/:.*/, `:${tag}`) }));
  const own: readonly number[][] = figures.map(() => []);
  try {
    const [env] = await Promise.all([serveImages(cluster, images), cluster.start()]);
    for (const figure of figures) await peers.attempt(figure, () => Promise.all(images.map(loadIntoDocker)));
    // Round 0 is not counted. It brings the images to the host.
    for (let round = 0; round <= rounds; round++) {
      const app = `${tag}-${round}`;
      const cwd = join(cluster.home, app);
      const compose = (...words: readonly string[]) => docker(['compose', '--project-directory', cwd, ...words]);
      try {
        for (const [version, figure] of figures.entries()) {
          ensureText(join(cwd, 'compose.yaml'), composeFile(tag, version));
          await sleep(restMs / 2);
          const up = () => secondsOf(() => compose('up', '--wait'));
          await (round === 0 ? peers.attempt(figure, up) : peers.measure(figure, up));
          await sleep(restMs / 2);
          const deploy = async () =>
            process.stderr.write((await succeed(cluster.run(['deploy'], { cwd, env }))).output);
          const seconds = await secondsOf(deploy);
          const { body } = await cluster.entry.http(`http://${app}.apps.test/`);
          if (body !== `${version}\n`) throw new Error(`version ${version} is deployed, but the answer is: ${body}`);
          if (round > 0) own[version]?.push(seconds);
        }
      } finally {
        await compose('down', '--volumes').catch(() => {});
      }
      await succeed(cluster.run(['apps', 'remove', app, '--volumes', '--yes']));
    }
  } finally {
    await docker(['rmi', ...images.map(({ name }) => name)]).catch(() => {});
    await cluster.stop();
  }
  return figures.map((figure, index) =>
    peers.row(
      { bench: 'compose', figure, value: median(own[index] ?? []), unit: 's' },
      figure,
      itself,
      { maxRatio: 1 },
      'docker compose up --wait',
    ),
  );
}

async function docker(words: readonly string[], input?: Buffer): Promise<void> {
  const running = follow(spawn(need('docker'), words), null);
  running.child.stdin?.end(input);
  await succeed(running);
}

async function loadIntoDocker(image: OneLayerImage): Promise<void> {
  const manifest = [{ Config: 'config.json', RepoTags: [image.name], Layers: ['layer.tar'] }];
  const archive = await tarOf([
    { name: 'manifest.json', content: JSON.stringify(manifest) },
    { name: 'config.json', content: configFileOf(image) },
    { name: 'layer.tar', content: image.layer },
  ]);
  await docker(['load'], archive);
}
