// `backups recover` as a whole command, with the log of a real PostgreSQL and the real periods.
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import type { BackupsView } from '../../src/features/backups/model/api.ts';
import { sha256 } from '../../src/oci/source.ts';
import { postgresVersion } from '../soak/apps/project.ts';
import { configFileOf, type OneLayerImage } from '../support/cluster/registry.ts';
import { cheapRepository } from '../support/restic-key.ts';
import { missingPrograms, skipped } from '../support/skipped.ts';
import { postgresImage } from '../support/stack-images.ts';
import { story } from '../support/story.ts';
import { type Booted, cannotBoot } from './booted.ts';
import { bootInstalled } from './installed.ts';
import { connectMachines, type MachineNetwork } from './network.ts';

const title = 'the recovery of a database from its saved log';
const postgres = postgresVersion();
const reason =
  cannotBoot() ??
  missingPrograms('ip', 'restic') ??
  (postgres === null ? 'PostgreSQL is missing (apt-get install postgresql)' : null);
const timeoutMs = 400_000;
const repository = '/mnt/backups --password-file /mnt/backups.password';
const manifest = `databases:
  db: {image: ./postgres, engine: "postgres:17", memory: 128Mi, update: {watch: 0s, drain: 0s}}
processes: {}
`;

function writeLayout(folder: string, image: OneLayerImage): void {
  mkdirSync(join(folder, 'blobs/sha256'), { recursive: true });
  const blob = (kind: string, body: Buffer) => {
    writeFileSync(join(folder, 'blobs/sha256', sha256(body)), body);
    return { mediaType: `application/vnd.oci.image.${kind}`, digest: `sha256:${sha256(body)}`, size: body.length };
  };
  const config = blob('config.v1+json', Buffer.from(configFileOf(image)));
  const text = JSON.stringify({ schemaVersion: 2, config, layers: [blob('layer.v1.tar', image.layer)] });
  const manifests = [blob('manifest.v1+json', Buffer.from(text))];
  writeFileSync(join(folder, 'index.json'), JSON.stringify({ schemaVersion: 2, manifests }));
  writeFileSync(join(folder, 'oci-layout'), JSON.stringify({ imageLayoutVersion: '1.0.0' }));
}

describe.skipIf(skipped(reason === null, title, reason ?? ''))(title, { timeout: timeoutMs }, () => {
  let folder: string;
  let network: MachineNetwork;
  let host: Booted;
  let hosts = 0;
  /** As PostgreSQL prints it. */
  let secondOfDrop = '';

  const on = (script: string, input = ''): Promise<string> => host.must(`set -e\n${script}`, { timeoutMs, input });
  const sql = async (text: string) => (await on('stellwerk db console shop/db -- -XAtq', text)).trim();
  const tables = () => sql("SELECT string_agg(relname, ' ' ORDER BY relname) FROM pg_stat_user_tables");

  /** The new host has another address, and only the repository. */
  async function replaceHost(): Promise<void> {
    await host?.stop();
    host = await bootInstalled({ patient: true });
    network.connect(host, ++hosts);
    host.copyIn(join(folder, 'mnt'), '/mnt');
    await on('chown -R stellwerk /mnt/backups');
  }

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'backup-log-'));
    network = connectMachines(`backup-log-${process.pid}`, []);
    mkdirSync(join(folder, 'mnt'));
    await cheapRepository(join(folder, 'mnt/backups'));
    await replaceHost();
    writeLayout(join(host.root, 'srv/shop/postgres'), await postgresImage(postgres ?? '', ['psql']));
    writeFileSync(join(host.root, 'srv/shop/stellwerk.yaml'), manifest);
    await on('stellwerk setup --domain apps.test --acme off; cd /srv/shop; stellwerk deploy');
    await sql("CREATE TABLE orders (id serial, note text); INSERT INTO orders (note) VALUES ('full')");
    await on(`stellwerk backups setup ${repository} --every 3650d; stellwerk backups run`);
  }, timeoutMs);
  afterAll(async () => {
    await host?.stop();
    network?.remove();
    rmSync(folder, { recursive: true, force: true });
  }, timeoutMs);

  const step = story();

  step('saves the writes after the full backup', async () => {
    secondOfDrop = await sql(`INSERT INTO orders (note) VALUES ('logged');
SELECT FROM pg_sleep_until(date_trunc('second', now()) + '1.1 s');
SELECT date_trunc('second', now());
DROP TABLE orders;
CREATE TABLE later ();`);
    const writtenMs = Date.now();
    const savedMs = async () => {
      const { tasks }: BackupsView = JSON.parse(await on('stellwerk backups status --json || true'));
      return tasks['shop/db-17']?.log?.savedMs ?? 0;
    };
    await expect.poll(savedMs, { timeout: timeoutMs / 2, interval: 2_000 }).toBeGreaterThan(writtenMs);
    // Otherwise the repository could change while it is copied.
    await on('systemctl stop stellwerk-agent');
    rmSync(join(folder, 'mnt/backups'), { recursive: true });
    cpSync(join(host.root, 'mnt/backups'), join(folder, 'mnt/backups'), { recursive: true });
  });

  step('recovers to the end of the log', async () => {
    await replaceHost();
    expect(await on(`stellwerk backups recover ${repository}`)).toContain('shop serves');
    expect(await tables()).toBe('later');
  });

  step('recovers to the beginning of the second of a DROP TABLE', async () => {
    await replaceHost();
    const output = await on(`stellwerk backups recover ${repository} --at '${secondOfDrop}'`);
    expect(output).toContain(`with the writes up to ${secondOfDrop.replace('+00', ' UTC')}`);
    expect(await tables()).toBe('orders');
    expect(await sql("SELECT string_agg(note, ' ' ORDER BY id) FROM orders")).toBe('full logged');
  });
});
