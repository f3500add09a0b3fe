import { mkdirSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { findProgram } from '../../src/base/find-program.ts';
import { sha256 } from '../../src/oci/source.ts';
import type { Booted } from '../packages/booted.ts';
import { hubName } from '../packages/docker-hub.ts';
import { configFileOf, type OneLayerImage } from '../support/cluster/registry.ts';
import { copyLibraries } from '../support/libraries.ts';

export const serviceNames = [hubName, 'ntfy.example.com', 'uptime.example.com', 'backup.example.com'];

/** On the laptop. It has the host and the body of each request to a receiver. */
export const receivedFile = '/srv/received';

const manifestType = 'application/vnd.oci.image.manifest.v1+json';

const server = `const fs = require('node:fs');
const tls = { cert: fs.readFileSync('/srv/tls.crt'), key: fs.readFileSync('/srv/tls.key') };
require('node:https').createServer(tls, async (request, response) => {
  if (request.headers.host !== '${hubName}') {
    fs.appendFileSync('${receivedFile}', request.headers.host + ' ' + (await request.toArray()).join('') + '\\n');
    return response.end('{}');
  }
  if (request.url === '/v2/') return response.end('{}');
  fs.readFile('/srv' + request.url, (error, body) =>
    response.writeHead(error ? 404 : 200, { 'content-type': '${manifestType}' }).end(body));
}).listen(443);`;

/** Starts a registry, the receivers and an SFTP server for anna's key `backup`. Returns the certificate. */
export async function startServices(laptop: Booted): Promise<string> {
  await laptop.must(
    `set -e; cd /srv; cat > server.cjs
     openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 -subj /CN=services \\
       -addext subjectAltName=${serviceNames.map((name) => `DNS:${name}`).join(',')} -keyout tls.key -out tls.crt
     systemd-run /opt/client/usr/lib/stellwerk/bin/node /srv/server.cjs
     useradd --create-home restic; install -d -o restic /srv/restic
     runuser -u anna -- ssh-keygen -q -t ed25519 -N '' -f ~anna/.ssh/backup
     install -D -m 644 ~anna/.ssh/backup.pub ~restic/.ssh/authorized_keys
     systemctl start ssh`,
    { input: server },
  );
  return laptop.must('cat /srv/tls.crt');
}

/** Offers the image under its name in the registry. */
export function publishImage(laptop: Booted, image: OneLayerImage): void {
  const [name = '', tag] = image.name.split(':');
  const write = (path: string, body: Buffer | string): void => {
    const file = join(laptop.root, 'srv/v2/library', name, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, body);
  };
  const blob = (kind: string, body: Buffer) => {
    const digest = `sha256:${sha256(body)}`;
    write(`blobs/${digest}`, body);
    return { mediaType: `application/vnd.oci.image.${kind}`, digest, size: body.length };
  };
  const config = blob('config.v1+json', Buffer.from(configFileOf(image)));
  const layers = [blob('layer.v1.tar', image.layer)];
  const manifest = Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType: manifestType, config, layers }));
  for (const reference of [tag, `sha256:${sha256(manifest)}`]) write(`manifests/${reference}`, manifest);
}

/** Replaces `apt-get install`: copies a program of this host, and those of its libraries that the machine lacks. */
export function copyProgram(machine: Booted, name: string): void {
  const program = findProgram(name) ?? name;
  machine.copyIn(realpathSync(program), program);
  copyLibraries([program], machine.root);
}
