// `node scripts/check-client.mjs FOLDER`: installs the npm package of that folder into a temporary one, and tries what
// works without a cluster. It is meant for macOS and Windows, so it needs only Node.js and OpenSSH, and no build.
import assert from 'node:assert/strict';
import { exec } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { readPublicKey, signRelease, writeChecksums } from './release/sign.mjs';
import { fail, root } from './run.mjs';

const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const archive = resolve(process.argv[2] ?? join(root, 'dist-packages'), `stellwerk-${version}.tgz`);
if (!existsSync(archive)) fail(`${archive} is missing. Build it on Linux: npm run package -- --only npm`);

// Many home folders have a blank in their name.
const top = mkdtempSync(join(tmpdir(), 'stellwerk client '));
const program = `"${join(top, 'prefix', process.platform === 'win32' ? 'stellwerk.cmd' : 'bin/stellwerk')}"`;

/**
 * Runs a command in the shell of the system, as a user does, and returns its output.
 * @type {(code: number, command: string, folder?: string) => Promise<string>}
 */
async function ends(code, command, folder = '') {
  const env = { ...process.env, XDG_CACHE_HOME: join(top, 'cache'), XDG_CONFIG_HOME: top, no_proxy: '127.0.0.1' };
  const [error, output] = await new Promise((done) => {
    const options = { cwd: join(top, folder), env, timeout: 300_000 };
    exec(command, options, (failure, stdout, stderr) => done([failure, stdout + stderr])).stdin.end();
  });
  assert.equal(error === null ? 0 : error.code, code, `${command}\n${output}`);
  return output;
}

/** @type {(name: string, text: string) => void} */
function writeWithCrlf(name, text) {
  mkdirSync(dirname(join(top, name)), { recursive: true });
  writeFileSync(join(top, name), text.replaceAll('\n', '\r\n'));
}

describe(`the client on ${process.platform} ${process.arch}`, () => {
  /** Serves a release. It is no SSH server, so a login fails after ssh has connected. */
  const server = createServer(({ url }, response) => {
    const file = join(top, 'release', basename(url));
    if (existsSync(file)) response.end(readFileSync(file));
    else response.writeHead(404).end();
  });
  const address = () => `127.0.0.1:${server.address().port}`;
  const greetings = [];
  server.on('clientError', (error, socket) => {
    greetings.push(`${error.rawPacket}`);
    socket.destroy();
  });

  before(async () => {
    await once(server.listen(0, '127.0.0.1'), 'listening');
    await ends(0, `npm install --global --offline --no-audit --prefix prefix --cache npm "${archive}"`);
  });
  after(() => {
    server.close();
    rmSync(top, { recursive: true, maxRetries: 5 });
  });

  it('prints its version, and loads each command for apps and clusters', async () => {
    assert.equal((await ends(0, `${program} --version`)).trim(), `stellwerk ${version}`);
    const [overview] = (await ends(0, `${program} help --all`)).split('This host');
    const names = [...overview.matchAll(/^ {2}([a-z]+) {2}/gm)].map(([, name]) => name);
    assert.ok(names.includes('deploy') && names.includes('hosts'), overview);
    for (const name of names) assert.match(await ends(0, `${program} ${name} --help`), new RegExp(`stellwerk ${name}`));
  });

  it('writes a Dockerfile for source code', async () => {
    writeWithCrlf('source/package.json', '{\n"scripts": { "start": "node server.js" }\n}\n');
    await ends(0, `${program} init`, 'source');
    assert.match(readFileSync(join(top, 'source', 'Dockerfile'), 'utf8'), /^FROM node:/m);
    assert.ok(readdirSync(join(top, 'source')).includes('stellwerk.yaml'));
  });

  it('names the line of a mistake in a manifest with CRLF', async () => {
    writeWithCrlf('shop/stellwerk.yaml', 'memory: 32Mi\ninstanses: 3\n');
    const output = await ends(2, `${program} deploy --to ${address()}`, 'shop');
    assert.match(output, /stellwerk\.yaml:2:1: .*did you mean instances/);
  });

  it('starts the ssh of the system with options that it accepts', async () => {
    await ends(3, `${program} status --to ssh://deploy@${address()}`);
    assert.match(greetings.join('\n'), /^SSH-2\.0/m);
  });

  it('accepts the signature of a release before it logs in, and refuses changed checksums', async () => {
    writeWithCrlf(`release/stellwerk_${version}-1_amd64.deb`, 'never installed');
    await ends(0, 'ssh-keygen -q -t ed25519 -N "" -f key');
    writeChecksums(join(top, 'release'), readPublicKey(join(top, 'key.pub')));
    signRelease(join(top, 'release'), join(top, 'key'));
    const setup = `${program} setup --release-url http://${address()} --release-key key.pub ssh://root@${address()}`;
    assert.ok((await ends(3, setup)).includes(`has version ${version}`));
    writeFileSync(join(top, 'release', 'SHA256SUMS'), '\n', { flag: 'a' });
    assert.match(await ends(1, setup), /does not match its signature/);
  });

  it('says that the commands of a host need Linux', { skip: process.platform === 'linux' }, async () => {
    assert.match(await ends(1, `${program} doctor`), /needs Linux/);
  });
});
