import { chmodSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ensureText } from '../../../src/apps/setup/files.ts';
import { hookZones } from '../../../src/features/ingress/dns/hook.ts';
import { changeOf } from '../../../src/features/ingress/dns/plan.ts';
import type { Zones } from '../../../src/features/ingress/dns/provider.ts';
import { rfc2136Zones } from '../../../src/features/ingress/dns/rfc2136.ts';
import { hostsObstacle } from '../../support/cluster/cluster.ts';
import { type Scratch, scratchFolder } from '../../support/scratch.ts';
import { skipped } from '../../support/skipped.ts';
import { startKnot } from '../router/knot.ts';

const obstacle = hostsObstacle('knotd');
const [one, two, six] = ['192.0.2.1', '192.0.2.2', '2001:db8::1'];
const owned = new Map([one, two, six].map((ip) => [ip, 'web']));

async function lead(zones: Zones, name: string, ...serving: string[]): Promise<readonly string[]> {
  await zones.write(name, changeOf(await zones.read(name), { choice: { serving, undecided: [] }, owned, ttl: 30 }));
  return (await zones.read(name)).map(({ address, ttl }) => `${address} ${ttl}`).sort();
}

describe.skipIf(skipped(obstacle === null, 'providers of DNS', obstacle ?? ''))('providers of DNS', () => {
  let scratch: Scratch;
  let knot: Awaited<ReturnType<typeof startKnot>>;
  const knotZones = (changed = {}) =>
    rfc2136Zones({
      RFC2136_NAMESERVER: knot.addr,
      RFC2136_TSIG_KEY: 'acme',
      RFC2136_TSIG_SECRET: knot.secret,
      ...changed,
    });

  beforeAll(async () => {
    scratch = scratchFolder('providers-');
    const records = `www 3600 A ${one}\nwww 9 TXT other\nold 77 A 198.51.100.9\nalias 5 CNAME www\n*.wild 5 A ${one}\n*.wild 5 A ${two}\n`;
    knot = await startKnot(scratch.dir, { records });
  });

  afterAll(() => {
    knot?.stop();
    scratch.remove();
  });

  it('RFC 2136 adds and removes addresses of both families, and sets their TTL', async () => {
    expect(await lead(knotZones(), 'www.test', one)).toEqual([`${one} 30`]);
    expect(await lead(knotZones(), 'www.test', two, six)).toEqual([`${two} 30`, `${six} 30`]);
    expect(await lead(knotZones(), '*.a.b.test', one)).toEqual([`${one} 30`]);
    expect(await knot.resolver.resolveTxt('www.test')).toEqual([['other']]);
  });

  it('RFC 2136 changes neither a foreign record nor its TTL', async () => {
    expect(await lead(knotZones(), 'old.test', one)).toEqual([`${one} 77`, '198.51.100.9 77']);
  });

  it('RFC 2136 gives a name its own records if it had only those of a wildcard', async () => {
    expect(await lead(knotZones(), 'shop.wild.test', two)).toEqual([`${two} 30`]);
    expect(await knot.resolver.resolve4('blog.wild.test')).toHaveLength(2);
  });

  it('RFC 2136 names what is wrong', async () => {
    await expect(knotZones().read('alias.test')).rejects.toThrow('alias.test is an alias');
    await expect(knotZones({ RFC2136_TSIG_SECRET: 'AAAA' }).read('www.test')).rejects.toThrow('another secret');
    await expect(knotZones({ RFC2136_TSIG_KEY: 'other' }).read('www.test')).rejects.toThrow('does not know the key');
    await expect(knotZones().read('example.com')).rejects.toThrow('example.com');
    expect(() => knotZones({ RFC2136_TSIG_KEY: '' })).toThrow('lack RFC2136_TSIG_KEY');
  });

  it('the hook gets its variables, adds before it removes, and must belong to root', async () => {
    const [program, file] = [join(scratch.dir, 'dns-hook'), join(scratch.dir, 'zone')];
    const script = `#!/bin/sh
case $1 in
  list) cat "$ZONE_NAME" ;;
  set) echo "$4 $5" >> "$ZONE_NAME" ;;
  remove) grep -v "^$4 " "$ZONE_NAME" > "$ZONE_NAME.new" && mv "$ZONE_NAME.new" "$ZONE_NAME" ;;
esac`;
    ensureText(program, script, 0o755);
    ensureText(file, `${one} 30\n`);
    const zones = hookZones(program, { ZONE_NAME: file });
    expect(await lead(zones, 'shop.test', two)).toEqual([`${two} 30`]);
    expect(readFileSync(file, 'utf8')).toBe(`${two} 30\n`);
    ensureText(file, 'rate limit exceeded\n');
    await expect(zones.read('shop.test')).rejects.toThrow('expected ADDRESS TTL');
    chmodSync(program, 0o775);
    await expect(zones.read('shop.test')).rejects.toThrow('nobody else may write');
    expect(() => hookZones(program, { BASH_ENV: '$(id)' })).toThrow('not allowed');
  });
});
