// DNS-01 without lego, through the commands, with Pebble and Knot DNS.
import { execFile } from 'node:child_process';
import { randomBytes, randomInt } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { sealCredentials } from '../../../src/apps/model/credentials.ts';
import { ensureText } from '../../../src/apps/setup/files.ts';
import { awaitRecord, challengeName } from '../../../src/features/certificates/agent/propagation.ts';
import { type Certificates, startCertificates } from '../../../src/features/certificates/agent.ts';
import { usesIngressCredentials } from '../../../src/features/certificates/settings.ts';
import { ingressRoutes, type RouteOptions } from '../../../src/features/ingress/agent/routes.ts';
import { ingressCredentials } from '../../../src/features/ingress/api.ts';
import { rfc2136Zones } from '../../../src/features/ingress/dns/rfc2136.ts';
import { readSettings } from '../../../src/features/ingress/settings.ts';
import { packageRoot } from '../../../src/native/load.ts';
import { generateKey, privateKeyText, publicLineOf } from '../../../src/ssh/private-key.ts';
import { hostsObstacle } from '../../support/cluster/cluster.ts';
import { freePorts } from '../../support/free-port.ts';
import { type Scratch, scratchFolder } from '../../support/scratch.ts';
import { skipped } from '../../support/skipped.ts';
import { until } from '../../support/until.ts';
import { agentAt } from './agents.ts';
import { startKnot } from './knot.ts';
import { newPebble, startPebble } from './pebble.ts';

const obstacle = hostsObstacle('openssl', 'pebble', 'knotd');
const [port = 0, closedPort = 0] = await freePorts(2);
const token = randomBytes(24).toString('hex');
/** Name servers are asked on port 53, so each gets an address of its own. */
const network = `127.${randomInt(100, 250)}.${randomInt(256)}`;
const records = `_acme-challenge.apps 1 TXT foreign
_acme-challenge.moved 5 CNAME moved.challenges
*.aliased 5 CNAME balancer.invalid.
_acme-challenge.circle 5 CNAME round
round 5 CNAME _acme-challenge.circle
`;

let scratch: Scratch;
let knot: Awaited<ReturnType<typeof startKnot>>;
let agent: ReturnType<typeof agentAt>;
let certificates: Certificates;
let publicKey: string;
const said: string[] = [];
const stops: (() => unknown)[] = [];

function variablesOf({ addr, secret }: Pick<typeof knot, 'addr' | 'secret'>) {
  return {
    RFC2136_NAMESERVER: addr,
    RFC2136_TSIG_ALGORITHM: 'hmac-sha256',
    RFC2136_TSIG_KEY: 'acme',
    RFC2136_TSIG_SECRET: secret,
  };
}

function linesOf(variables: object): string {
  return Object.entries(variables)
    .map((entry) => entry.join('='))
    .join('\n');
}

function stellwerk(words: string, input = ''): Promise<{ readonly code: unknown; readonly output: string }> {
  const all = [...words.split(' '), '--to', `127.0.0.1:${port}`, '--token-file', join(scratch.dir, 'token')];
  return new Promise((resolve) => {
    execFile(process.execPath, [join(packageRoot(), 'bin/stellwerk.js'), ...all], (error, out, err) => {
      said.push(out, err);
      resolve({ code: error?.code ?? 0, output: out + err });
    }).stdin?.end(input);
  });
}

const order = (words: string, input = '') => stellwerk(`acme dns ${words} --resolver ${knot.addr}`, input);

describe.skipIf(skipped(obstacle === null, 'DNS-01 without lego', obstacle ?? ''))('DNS-01 without lego', () => {
  beforeAll(async () => {
    scratch = scratchFolder('dns-challenges-');
    const { dir } = scratch;
    knot = await startKnot(dir, { ip: `${network}.1`, port: 53, records });
    stops.push(knot.stop);
    const pebble = await startPebble({
      ...{ dir, ip: '127.0.0.1', target: { ip: '127.0.0.1', port: closedPort }, lifeSeconds: 90 * 86_400 },
      ...{ program: newPebble ?? 'pebble', dnsServer: knot.addr },
    });
    stops.push(pebble.stop);
    // An order that turned to lego would fail.
    ensureText(join(dir, 'lego'), '#!/bin/sh\necho lego was started\n', 0o755);
    vi.stubEnv('PATH', `${dir}:${process.env.PATH}`);
    const [secretsKey, secretsKeyFile] = [privateKeyText(generateKey()), join(dir, 'secrets.key')];
    writeFileSync(secretsKeyFile, secretsKey, { mode: 0o600 });
    writeFileSync(join(dir, 'token'), `${token}\n`, { mode: 0o600 });
    publicKey = publicLineOf(secretsKey, secretsKeyFile);
    agent = agentAt(port, [port], () => true);
    const settings = { images: '', volumes: '', state: join(dir, 'state'), acme: pebble.acme, secrets_key: publicKey };
    const log = (line: string): void => void said.push(line);
    certificates = startCertificates(
      { ...agent, secretsKeyFile, configDir: dir, settings: () => settings, rerender() {}, log },
      () => true,
    );
    // The removal of a provider needs no router.
    const ingress = {
      records: agent.records,
      shared: () => readSettings(agent.records),
      isUsedByCertificates: (code: string) => usesIngressCredentials(agent.records, code),
    } as unknown as RouteOptions;
    const routes = [...certificates.routes, ...ingressRoutes(ingress)];
    stops.push(await agent.listen(routes, { tokens: [token] }), certificates.stop);
  });
  afterAll(async () => {
    for (const stop of stops.reverse()) await stop();
    vi.unstubAllEnvs();
    scratch.remove();
  });

  it('certifies a wildcard with its domain, follows an alias, and removes only its own values', async () => {
    const names = ['*.apps.test', 'apps.test', 'moved.test', 'shop.aliased.test'];
    const { code, output } = await order(`rfc2136 ${names.join(' ')}`, linesOf(variablesOf(knot)));
    expect(code, output).toBe(0);
    for (const name of names) expect(output).toContain(`${name}: certificate until`);
    expect(await knot.challenges('apps.test')).toEqual([['foreign']]);
    await expect(knot.resolver.resolveTxt('moved.challenges.test')).rejects.toThrow('ENOTFOUND');
    await expect(challengeName('circle.test', [knot.addr])).rejects.toThrow('do not end');
  });

  it('uses the present credentials of ingress dns, which then cannot be removed', async () => {
    expect(await order('rfc2136 --from-ingress')).toEqual({ code: 1, output: expect.stringContaining('no provider') });
    const lend = (secret: string) => {
      const sealed = sealCredentials(ingressCredentials, JSON.stringify(variablesOf({ ...knot, secret })), publicKey);
      return agent.records.set({ 'ingress-dns/rfc2136': { code: 'rfc2136', names: ['*.lent.test'], ttl: 60, sealed } });
    };
    await lend(randomBytes(32).toString('base64'));
    expect(await order('rfc2136 --from-ingress')).toEqual({
      code: 4,
      output: expect.stringMatching(/\*\.lent\.test: no certificate yet.*another secret/),
    });
    await lend(knot.secret);
    await until(
      () => certificates.views(['*.lent.test'])[0]?.notAfter,
      () => said,
    );
    expect(await stellwerk('ingress dns rfc2136 --remove')).toEqual({
      code: 1,
      output: expect.stringContaining('certificates need these credentials'),
    });
    expect(JSON.stringify(said)).not.toContain(knot.secret);
    expect((await stellwerk('acme dns rfc2136 --remove')).code).toBe(0);
    expect((await stellwerk('ingress dns rfc2136 --remove')).code).toBe(0);
  });

  it('lets the hook set and remove the record', async () => {
    const calls = join(scratch.dir, 'calls');
    const script = `#!/bin/sh -e
echo "$1 $2 $3 $5" >> ${calls}
knot() { knotc -c ${knot.configFile} -- "$@"; }
knot zone-begin test
if [ "$1" = set ]; then knot zone-set test "$2." "$5" "$3" "$4"; else knot zone-unset test "$2." "$3" "$4"; fi
knot zone-commit test`;
    ensureText(join(scratch.dir, 'dns-hook'), script, 0o755);
    expect(await order('hook hooked.test')).toEqual({ code: 0, output: expect.stringContaining('certificate until') });
    const name = '_acme-challenge.hooked.test';
    expect(readFileSync(calls, 'utf8')).toBe(`set ${name} TXT 60\nremove ${name} TXT \n`);
    expect(await knot.challenges('hooked.test')).toEqual([]);
  });

  it('waits for each name server of the zone', async () => {
    const servers = `@ 5 NS late\nlate 5 A ${network}.3\n`;
    const start = (last: number) => startKnot(scratch.dir, { ip: `${network}.${last}`, port: 53, records: servers });
    const [first, late] = [await start(2), await start(3)];
    stops.push(first.stop, late.stop);
    const [name, value] = ['_acme-challenge.a.b.test', 'value'];
    const record = { name, value, resolvers: [first.addr], signal: new AbortController().signal };
    await rfc2136Zones(variablesOf(first)).addText(name, value);
    await rfc2136Zones(variablesOf(late)).addText(name, 'earlier');
    await expect(awaitRecord({ ...record, longestMs: 0 })).rejects.toThrow('is not visible at late.test;');
    await Promise.all([awaitRecord(record), rfc2136Zones(variablesOf(late)).addText(name, value)]);
    await expect(awaitRecord({ ...record, name: 'other.invalid' })).rejects.toThrow('no name server');
  });
});
