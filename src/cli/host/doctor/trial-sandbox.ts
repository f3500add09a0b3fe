// The files of the container that `stellwerk doctor` starts through the tree.
import { chownSync, existsSync, mkdirSync, realpathSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { replaceFile } from '../../../base/replace-file.ts';
import type { MasterConfig } from '../../../lithos/config/master-config.ts';
import { doorAddress } from '../../../lithos/doors/api.ts';
import { makeHostImage } from '../../../lithos/instance/host-image.ts';
import { trialSandbox } from '../../../lithos/tree/trial.ts';

export const trialInstance = `${trialSandbox}/trial.0`;
export const trialLimitMiB = 64;
export const trialUseMiB = 16;

const nobody = 65_534;

/** Serves the steps of the trial over HTTP, and writes its port into the volume. */
const program = `
const fs = require('fs');
const http = require('http');
const [host, port, door] = process.argv.slice(1);
const server = http.createServer((asked, reply) => {
  if (asked.url === '/door') {
    const call = http.get(door, { timeout: 4000 }, (answer) => answer.pipe(reply));
    call.on('timeout', () => call.destroy(new Error('no answer'))).on('error', (error) => reply.end(error.message));
  } else if (asked.url === '/grow') {
    globalThis.kept = Buffer.alloc(${trialUseMiB} << 20, 1);
    reply.end();
  } else reply.end(fs.readFileSync('/data/word'));
});
server.listen(Number(port), host, () => fs.writeFileSync('/data/port', String(server.address().port)));
process.on('SIGTERM', () => process.exit());
setTimeout(process.exit, 120000);
`;

function folderOf({ runtimeDir }: MasterConfig): string {
  return join(runtimeDir, 'doctor');
}

/** The folder of the host that the container has as /data. */
export function trialVolume(master: MasterConfig): string {
  return join(folderOf(master), 'volumes', 'data');
}

/** `door` is null on a host without the network of apps, where the container uses the host's loopback interface. */
export function writeTrial(master: MasterConfig, word: string, door: number | null): void {
  const [folder, volume, node] = [folderOf(master), trialVolume(master), realpathSync(process.execPath)];
  const write = (path: string, text: string): void => replaceFile(path, text, { mode: 0o644, durable: false });
  const programs = makeHostImage(join(folder, 'images', 'node'), node, ['data']);
  mkdirSync(volume, { recursive: true, mode: 0o755 });
  chownSync(volume, nobody, nobody);
  write(join(volume, 'word'), word);
  const addresses = door === null ? ['127.0.0.1', '0'] : ['0.0.0.0', '8000', `http://${doorAddress}:${door}/`];
  write(
    join(folder, 'images', 'node', 'config', 'trial.yaml'),
    `executable: ${JSON.stringify(node)}
arguments: ${JSON.stringify(['-e', program, ...addresses])}
memory-limit: ${trialLimitMiB}Mi
kill-timeout: 5
restart-timeout: 3600
volumes:
${programs.map((path) => `  ${JSON.stringify(path)}: !Readonly ${JSON.stringify(path)}`).join('\n')}
  /data: !Persistent /trial/data
`,
  );
  // Only a daemon can have a door. If nobody removes this one, it ends after two minutes.
  const daemon = { image: 'node', config: '/config/trial.yaml', restart: 'on-failure' };
  const trial = door === null ? daemon : { ...daemon, door: { port: door, target: 8000, drain: 0 } };
  // The process config comes first, because a sandbox without one is an error.
  write(join(master.processesDir, `${trialSandbox}.yaml`), JSON.stringify({ trial }));
  write(
    join(master.sandboxesDir, `${trialSandbox}.yaml`),
    `# "stellwerk doctor" has this file only while it runs. Its next run removes one that was left behind.
image-dir: ${JSON.stringify(join(folder, 'images'))}
auto-clean: false
uid-map: [{ inside: 1, outside: ${nobody}, count: 1 }]
gid-map: [{ inside: 1, outside: ${nobody}, count: 1 }]
allow-users: [1]
allow-groups: [1]
default-user: 1
default-group: 1
readonly-paths: ${JSON.stringify(Object.fromEntries(programs.map((path) => [path, path])))}
executable-paths: ${JSON.stringify(programs)}
writable-paths: ${JSON.stringify({ '/trial': join(folder, 'volumes') })}
${door === null ? '' : 'door-network: {}'}
`,
  );
}

/** Returns whether there were any. */
export function removeTrialConfigs({ sandboxesDir, processesDir }: MasterConfig): boolean {
  const files = [sandboxesDir, processesDir].map((folder) => join(folder, `${trialSandbox}.yaml`)).filter(existsSync);
  for (const file of files) rmSync(file);
  return files.length > 0;
}

/** Call after the container has ended. */
export function removeTrialFiles(master: MasterConfig): void {
  const logs = [master.logDir, master.stdioLogDir, master.configLogDir].flatMap((folder) =>
    folder === null ? [] : [join(folder, `${trialSandbox}.log`)],
  );
  for (const path of [folderOf(master), join(master.stdioLogDir, trialSandbox), ...logs]) {
    rmSync(path, { recursive: true, force: true });
  }
}
