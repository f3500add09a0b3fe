import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import {
  type DoorTable,
  dockerResolver as docker,
  hostPlaceholder,
  type NamedInstance,
  type NamedPort,
  type Publication,
  repeatableSource,
} from '../../../src/lithos/doors/api.ts';
import { readSavedDoors } from '../../../src/lithos/doors/saved.ts';
import { sealSecret } from '../../../src/lithos/secrets/secret.ts';
import type { ContainerStatus } from '../../../src/lithos/tree/status.ts';
import { lives } from '../../support/lithos-host.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';
import { until } from '../../support/until.ts';
import { ask, type Background, client, type DoorHost, doorHosts, inside } from './door-hosts.ts';

const obstacle =
  process.getuid?.() === 0 ? missingPrograms('dnsmasq', 'ip', 'nft', 'nsenter', 'unshare', 'ssh-keygen') : 'needs root';
const door = { port: 20_011 };
const shop = '10.82.0.1:20011';
const refused = 'ECONNREFUSED';

let net: Awaited<ReturnType<typeof doorHosts>>;
let a: DoorHost;
let b: DoorHost;

/** Tells a host how many instances of the shop the other one has. */
function putDoors(host: DoorHost, count: number, more: Partial<DoorTable> = {}): Promise<void> {
  const other = (host === a ? b : a).address;
  const doors = [
    { ...door, sandbox: 'app@shop', name: 'web', remote: { [other]: count } },
    { port: 20_012, sandbox: 'app@blog', name: 'api', remote: {} },
  ];
  return host.client().putDoors({ version: 'v1', address: host.address, hosts: [other], doors, ...more });
}

const dbPorts = '0.0.0.0:5432 0.0.0.0:9187 0.0.0.0:5353/udp';
const db = { door: { port: 20_013 }, environ: { LISTEN: dbPorts } };

/** Tells a host about the process db of the shop, with its own containers and the number of those on the other host. */
function putDb(
  host: DoorHost,
  local: readonly string[],
  count: number,
  more: Partial<DoorTable> = {},
  instances: readonly NamedInstance[] = [],
): Promise<void> {
  const remote = { [(host === a ? b : a).address]: count };
  const ports: readonly NamedPort[] = [
    { protocol: 'tcp', port: 5432, door: 20_013, remote },
    { protocol: 'tcp', port: 9187, door: 24_001, remote },
    { protocol: 'udp', port: 5353, door: 24_002, remote },
  ];
  const process = { sandbox: 'app@shop', name: 'db' };
  return putDoors(host, 0, {
    doors: [{ ...process, port: 20_013, remote }],
    names: [{ ...process, local: local.map((name) => `app@shop/${name}.0`), ports, instances }],
    ...more,
  });
}

/** The address of a name in the hosts file of a container. */
function addressOf({ pid }: ContainerStatus, name: string): string | undefined {
  const lines = readFileSync(`/proc/${pid}/root/etc/hosts`, 'utf8').split('\n');
  return lines.map((line) => line.split(' ')).find((words) => words.includes(name))?.[0];
}

function lookUp(from: ContainerStatus, server: string, ...questions: readonly string[]): readonly string[] {
  return JSON.parse(client(from, 'look_up', server, ...questions));
}

function nameServersOf(host: DoorHost) {
  return readSavedDoors(join(host.dir, 'run/doors.json'), console.error).nameServers;
}

/** Who answers a UDP client that always uses the same port. */
function flow(from: Parameters<typeof client>[0], address: string): string | undefined {
  return client(from, 'flow', address, '40000').split(' ')[0];
}

function isServing({ network }: ContainerStatus): boolean {
  return network?.isServing === true && network.ports?.includes('5353/udp') === true;
}

async function hold(from: DoorHost | ContainerStatus, who: string, ...source: string[]): Promise<Background> {
  const held = net.background(from, 'hold', shop, ...source);
  await held.prints(who);
  return held;
}

async function echoes(held: Background, text: string): Promise<void> {
  held.child.stdin?.write(text);
  await held.prints(text);
}

function job(script: string) {
  return { kind: 'Job', environ: { SCRIPT: script } };
}

function hasEnded({ phase }: ContainerStatus): boolean {
  return phase === 'ended';
}

function kill(pid: number | null): void {
  if (pid === null) throw new Error('it does not run');
  process.kill(pid, 'SIGKILL');
}

describe.skipIf(skipped(obstacle === null, 'doors and jobs', obstacle ?? ''))('sandboxes of a pattern', () => {
  beforeAll(async () => {
    net = await doorHosts();
    a = await net.add();
    b = await net.add();
    await net.background(net.world, 'serve', '0.0.0.0:5432').prints('listens');
    for (const host of [a, b]) {
      await net.background(host, 'serve', '0.0.0.0:80', '0.0.0.0:8379', '0.0.0.0:20012').prints('listens');
      await putDoors(host, 0);
    }
  });

  afterEach(async () => {
    for (const host of [a, b]) {
      for (const name of ['shop', 'blog']) await host.app(name, {});
      await putDoors(host, 0);
      await host.until('no containers', ({ containers }) => containers.length === 0);
    }
  });

  afterAll(() => net?.remove());

  it('finds the port, and keeps the door shut if the program listens only on loopback', async () => {
    const two = { LISTEN: '0.0.0.0:3000 0.0.0.0:3001' };
    await a.app('shop', {
      low: { door, environ: { LISTEN: '0.0.0.0:80' } },
      chosen: { door: { ...door, target: 3001 }, environ: two },
      local: { door, environ: { LISTEN: '127.0.0.1:3000' } },
    });
    const low = await a.instance('shop/low');
    expect(low.network?.port).toBe(80);
    expect(readFileSync(`/proc/${low.pid}/status`, 'utf8')).toMatch(/CapEff:\s0+\n/);
    expect(readFileSync(`/proc/${low.pid}/root/etc/hosts`, 'utf8')).toContain(`${low.network?.address} low-0.app-shop`);
    expect((await a.instance('shop/chosen')).network).toMatchObject({ port: 3001, listens: two.LISTEN.split(' ') });
    const local = await a.instance('shop/local', ({ network }) => network?.listens.length);
    expect(local.network).toMatchObject({ listens: ['127.0.0.1:3000'], port: null, door: 'shut' });
    expect(ask(a, shop, shop, `${low.network?.address}:80`).toSorted()).toEqual(['chosen', 'low', 'low']);
    expect(a.lithos('ps', '-C', a.master).out).toMatch(new RegExp(`app@shop[^]*pid ${low.pid}`));
  });

  it('leads to all instances in turn, from other hosts to local ones, and from elsewhere to none', async () => {
    await a.app('shop', { a1: { door } });
    await b.app('shop', { b1: { door }, b2: { door } });
    const [a1] = await Promise.all([a.instance('shop/a1'), b.instance('shop/b1'), b.instance('shop/b2')]);
    await putDoors(a, 2);
    await putDoors(b, 1);
    for (const from of [a, b, a1]) expect(ask(from, shop, shop, shop).toSorted()).toEqual(['a1', 'b1', 'b2']);
    expect(ask(a, '10.82.0.2:20011', '10.82.0.3:20011').join()).toMatch(/^a1,b\d$/);
    expect(ask(b, '10.9.0.101:20011', '10.9.0.101:20011')).toEqual(['a1', 'a1']);
    net.ip(net.world, 'route add 10.82.0.0/16 via 10.9.0.101');
    expect(ask(net.world, '10.9.0.101:20011', shop, `${a1.network?.address}:3000`)).toEqual([
      refused,
      refused,
      refused,
    ]);
    // A program of the host listens on the port of this shut door.
    expect(ask(b, '10.82.0.1:20012', '10.9.0.101:20012')).toEqual([refused, refused]);
  });

  it('leads a name to all ports of local and remote instances, also without a tree', async () => {
    await a.app('shop', { web: {}, db1: db });
    await b.app('shop', { db2: db });
    const [web, db1] = await Promise.all([
      a.instance('shop/web', ({ pid }) => pid),
      a.instance('shop/db1', isServing),
      b.instance('shop/db2', isServing),
    ]);
    expect(db1.network).toMatchObject({ port: 5432, ports: ['5353/udp', '5432/tcp', '9187/tcp'] });
    expect(addressOf(web, 'db')).toBeUndefined();
    await Promise.all([putDb(a, ['db1'], 1), putDb(b, ['db2'], 1)]);
    const address = addressOf(web, 'db');
    const twice = (from: ContainerStatus) =>
      ['5432', '9187', '5353/udp'].map((port) => ask(from, `${address}:${port}`, `${address}:${port}`).toSorted());
    const both = Array(3).fill(['db1', 'db2']);
    expect([twice(web), twice(db1)]).toEqual([both, both]);
    expect(ask(web, `${address}:81`, `${address}:81/udp`)).toEqual([refused, refused]);
    await a.endTree('SIGKILL');
    expect(twice(web)).toEqual(both);
    await a.start();
    expect([addressOf(web, 'db'), twice(web)]).toEqual([address, both]);

    expect(flow(web, `${address}:5353`)).toBe('db1');
    await putDb(a, [], 1);
    expect(flow(web, `${address}:5353`)).toBe('db2');
    await putDb(a, [], 1, { lost: [b.address] });
    expect(flow(web, `${address}:5353`)).toBe(refused);
  });

  it('answers the names of an app in DNS, to that app only, without root and without a tree', async () => {
    const upstream = net.background(a, 'resolve', '127.0.0.1:53');
    onTestFinished(() => void upstream.child.kill());
    await upstream.prints('listens');
    await a.app('shop', { web: { aliases: { db: ['Shop_DB'] } }, db1: db });
    await a.app('blog', { api: {} });
    const [web, api] = await Promise.all([
      a.instance('shop/web', ({ pid }) => pid),
      a.instance('blog/api', ({ pid }) => pid),
      a.instance('shop/db1', isServing),
    ]);
    const outside = '203.0.113.9';
    expect(lookUp(web, docker, 'db')).toEqual([outside]);
    const putNames = (local: readonly string[], ...more: readonly string[]) =>
      putDoors(a, 0, {
        names: ['db', 'web', ...more].map((name) => ({ sandbox: 'app@shop', name, local, ports: [] })),
      });
    await putNames(['app@shop/db1.0']);
    const address = addressOf(web, 'db') ?? '';
    const expectNames = () => {
      for (const server of [docker, '10.82.0.1', '10.82.0.3']) {
        const own = lookUp(web, server, 'db', 'db/tcp', 'db.shop', 'shop_db', 'db.shop/ipv6');
        expect(own).toEqual([address, address, address, address, 'empty']);
        expect(lookUp(web, server, 'example.com', 'example.db')).toEqual([outside, outside]);
      }
    };
    expectNames();
    expect(lookUp(api, docker, 'db', 'db.shop')).toEqual([outside, outside]);
    const [server] = nameServersOf(a);
    expect(ask(api, `${server?.address}:53`, `${server?.address}:53/udp`, `${docker}:8379`)).toEqual(
      Array(3).fill(refused),
    );
    expect(readFileSync(`/proc/${server?.pid}/status`, 'utf8')).toMatch(/^Uid:(\t65534){4}$.*^CapPrm:\t0+$/ms);
    expect([client(web, 'ping', address), client(api, 'ping', address)]).toEqual(['answers', 'unreachable']);

    await a.endTree('SIGKILL');
    expectNames();
    await a.start();
    await putNames([], 'cache');
    expect(nameServersOf(a)).toEqual([server]);
    expect([lookUp(web, docker, 'cache'), client(web, 'ping', address)]).toEqual([
      [addressOf(web, 'cache')],
      'unreachable',
    ]);

    kill(server?.pid ?? null);
    await until(() => nameServersOf(a).some(({ pid }) => pid !== server?.pid));
    expectNames();
    upstream.child.kill();
    await until(() =>
      readFileSync(join(a.dir, 'run/dns', server?.link ?? '', 'servers'), 'utf8').startsWith('server=/'),
    );
    expect(lookUp(web, docker, 'example.com', 'db')).toEqual(['refused', address]);

    const [last] = nameServersOf(a);
    expect(last).toBeDefined();
    await a.app('shop', {});
    await until(() => !existsSync(`/proc/${last?.pid}`));
  });

  it('gives host-gateway the address of the host that reaches names', async () => {
    net.ip(a, 'addr add 10.0.7.1/32 dev eth0');
    onTestFinished(() => net.ip(a, 'addr del 10.0.7.1/32 dev eth0'));
    const config = '/config/gateway.yaml';
    await a.app('shop', {});
    const image = join(a.dir, 'apps/shop/one');
    const usual = readFileSync(join(image, 'config/script.yaml'), 'utf8');
    writeFileSync(join(image, config), `${usual}extra-hosts: { outer: [${hostPlaceholder}] }\n`);
    await a.app('shop', { web: { config } });
    const web = await a.instance('shop/web', ({ pid }) => pid);
    expect([addressOf(web, 'outer'), ask(web, `${a.address}:8379`)]).toEqual([a.address, [refused]]);
    await a.app('shop', { web: { config, reaches: ['10.0.7.0/24'] } });
    await until(() => addressOf(web, 'outer') === '10.0.7.1');
    expect(ask(web, '10.0.7.1:8379')).toEqual(['host']);
  });

  it('keeps names and side doors from other apps and from strangers', async () => {
    await a.app('shop', { web: {}, db1: db });
    await a.app('blog', { api: { reaches: ['10.0.0.0/8'] } });
    await b.app('shop', { db2: db });
    const [web, api] = await Promise.all([
      a.instance('shop/web', ({ pid }) => pid),
      a.instance('blog/api', ({ pid }) => pid),
      a.instance('shop/db1', isServing),
      b.instance('shop/db2', isServing),
    ]);
    await Promise.all([putDb(a, ['db1'], 1), putDb(b, ['db2'], 1)]);
    const byName = ['9187', '9187', '5353/udp', '5353/udp'].map((port) => `${addressOf(web, 'db')}:${port}`);
    const sideDoors = ['10.82.0.1', a.address, b.address].flatMap((host) => [`${host}:24001`, `${host}:24002/udp`]);
    expect(addressOf(api, 'db.shop')).toBeUndefined();
    expect(new Set(ask(api, ...byName, ...sideDoors))).toEqual(new Set([refused]));
    expect(ask(net.world, `${b.address}:24001`, `${b.address}:24002/udp`)).toEqual([refused, refused]);

    for (const [port, open] of [
      [9187, 0],
      [5353, 2],
    ] as const) {
      await a.app('blog', { api: { reaches: [`app@shop/db:${port}`] } });
      const closed = [...byName.toSpliced(open, 2), `${addressOf(api, 'db.shop')}:5432`, `10.82.0.1:${db.door.port}`];
      expect(ask(api, ...byName.slice(open, open + 2)).toSorted()).toEqual(['db1', 'db2']);
      expect(new Set(ask(api, ...closed))).toEqual(new Set([refused]));
    }
    await a.instance('blog/api', ({ network }) => network?.refused['db.shop:5432']);

    await a.app('blog', { api: { reaches: ['app@shop/db', 'app@shop/db:5432'] } });
    expect([addressOf(api, 'db'), addressOf(api, 'db.shop')]).toEqual([undefined, addressOf(web, 'db')]);
    expect(ask(api, ...byName).toSorted()).toEqual(['db1', 'db1', 'db2', 'db2']);
    for (const [address, sourcePort] of [
      [a.address, '24002'],
      [undefined, '24003'],
    ] as const) {
      await putDb(a, [], 1, { address } as Partial<DoorTable>);
      const [who, , port] = client(web, 'flow', `${addressOf(web, 'db')}:5353`, sourcePort).split(' ');
      expect([who, Number(port) >= 32_768]).toEqual(['db2', true]);
    }
  });

  it('lets the instances of an app reach each other at their own addresses, on all hosts', async () => {
    await a.app('shop', { web: {}, db1: db });
    await a.app('blog', { api: { reaches: ['10.0.0.0/8'] } });
    await b.app('shop', { db2: db, db3: db });
    const [web, api, ...all] = await Promise.all([
      a.instance('shop/web', ({ pid }) => pid),
      a.instance('blog/api', ({ network }) => network?.ports.length),
      a.instance('shop/db1', isServing),
      b.instance('shop/db2', isServing),
      b.instance('shop/db3', isServing),
    ]);
    const ports = ['5432/tcp', '9187/tcp', '5353/udp'];
    const put = (addresses: readonly (string | undefined)[]) =>
      putDb(a, ['db1'], 2, {}, [
        { name: 'app@shop/db1.0', stem: 'db1' },
        ...['db2', 'db3'].map((stem, at) => ({
          name: `app@shop/${stem}.0`,
          stem,
          remote: { host: b.address, address: addresses[at] ?? '', ports },
        })),
      ]);
    const addresses = all.map(({ network }) => network?.address);
    await Promise.all([put(addresses.slice(1)), putDb(b, ['db2', 'db3'], 1)]);
    const targets = (address = '') =>
      ['5432', '5432', '9187', '9187', '5353/udp', '5353/udp'].map((port) => `${address}:${port}`);
    for (const [at, name] of ['db1', 'db2', 'db3'].entries()) {
      expect([addressOf(web, `${name}-0.app-shop`), addressOf(web, `${name}-0`)]).toEqual([
        addresses[at],
        addresses[at],
      ]);
      expect(ask(web, ...targets(addresses[at]))).toEqual(Array(6).fill(name));
      expect(ask(api, ...targets(addresses[at]))).toEqual(Array(6).fill(refused));
    }
    expect(addressOf(api, 'db1-0.app-shop')).toBeUndefined();

    // An instance on another host can have the address of another app on this one.
    const shared = api.network?.address;
    await put([shared, addresses[2]]);
    expect(ask(web, `${shared}:5432`, `${shared}:3000`)).toEqual(['db2', refused]);
  });

  it('leads a name to a program without a door while it is ready, and to ports that open late', async () => {
    await b.app('shop', { web: {}, db1: { environ: { LISTEN: '0.0.0.0:5353/udp', LATER: '0.0.0.0:51820/udp' } } });
    const [web, db1] = await Promise.all([b.instance('shop/web', ({ pid }) => pid), b.instance('shop/db1', isServing)]);
    await putDb(b, ['db1'], 0);
    const answerAt = (port: number) => ask(web, `${addressOf(web, 'db')}:${port}/udp`)[0];
    const judged = async (pid: number | null, ok: boolean) => {
      await b.client().putChecks({});
      await b.client().putReadiness({ [db1.name]: { pid: pid ?? 0, ok } });
      return answerAt(5353);
    };
    expect([await judged(db1.pid, false), await judged(1, true), await judged(db1.pid, true)]).toEqual([
      refused,
      refused,
      'db1',
    ]);
    expect(answerAt(51_820)).toBe(refused);
    process.kill(db1.pid ?? Number.NaN, 'SIGUSR1');
    await until(() => answerAt(51_820) === 'db1');
  });

  it('publishes ports that the sandbox allows and no program of the host uses', async () => {
    const of = { sandbox: 'app@shop', name: 'db' };
    const published: readonly Publication[] = [
      { ...of, protocol: 'tcp', port: 2432, target: 5432 },
      { ...of, protocol: 'tcp', port: 2187, target: 9187 },
      { ...of, protocol: 'udp', port: 2353, target: 5353 },
      { ...of, protocol: 'tcp', port: 80, target: 5432 },
    ];
    const answers = (from: Parameters<typeof client>[0], { address }: DoorHost) =>
      (JSON.parse(client(from, 'ask', `${address}:2432`, `${address}:2187`, `${address}:2353/udp`)) as string[]).map(
        (answer) => answer.split(' ').slice(0, 2).join(' '),
      );
    await a.app('shop', { db1: db });
    const db1 = await a.instance('shop/db1', isServing);
    expect(flow(net.world, `${b.address}:2353`)).toBe(refused);
    await Promise.all([putDb(a, ['db1'], 0, { published }), putDb(b, [], 1, { published })]);
    expect(answers(net.world, a)).toEqual(Array(3).fill('db1 10.9.0.100'));
    expect(answers(net.world, b)).toEqual(Array(3).fill(`db1 ${b.address}`));
    expect(answers(b, b)).toEqual(Array(3).fill(`db1 ${b.address}`));
    expect(flow(net.world, `${b.address}:2353`)).toBe('db1');
    expect(ask(net.world, `${b.address}:80`)).toEqual(['host']);
    expect(ask(db1, `${a.address}:2432`, `${b.address}:2432`)).toEqual([refused, refused]);

    const own = net.background(b, 'serve', '0.0.0.0:2432', '0.0.0.0:2353/udp');
    const { publishing } = await b.until('conflicts', (status) => status.publishing?.used.length === 2 && status);
    expect(publishing?.problems).toEqual([
      expect.stringMatching(/^2432\/tcp of app@shop\/db is not published, because a program of the host uses it/),
      expect.stringMatching(/^2353\/udp /),
      expect.stringMatching(/^80\/tcp .* not in door-network.publish-ports/),
    ]);
    expect([...ask(net.world, `${b.address}:2432`), flow(net.world, `${b.address}:2353`)]).toEqual(['host', 'host']);
    own.child.kill();
    await until(() => flow(net.world, `${b.address}:2353`) === 'db1');
    await b.endTree('SIGKILL');
    expect(ask(net.world, `${b.address}:2187`)).toEqual(['db1']);
    await b.start();
  });

  it('opens more connections than there are ports, whichever side closes first', async () => {
    await a.app('shop', { a1: { door } });
    await b.app('shop', { b1: { door } });
    await Promise.all([a.instance('shop/a1'), b.instance('shop/b1'), putDoors(a, 1)]);
    const ports = (range: string) => inside(a, 'sh', '-c', `echo ${range} >/proc/sys/net/ipv4/ip_local_port_range`);
    ports('40000 40499');
    for (const closer of ['server', 'client']) {
      const answers = JSON.parse(client(a, 'repeat', shop, '600', closer));
      expect(Object.keys(answers).sort()).toEqual(['a1', 'b1']);
    }
    ports('32768 60999');
  });

  it('refuses and counts what an app may not reach, until reaches names it', async () => {
    await a.app('shop', { web: { door } });
    await a.app('blog', { api: { door: { port: 20_012 } } });
    const [web, api] = await Promise.all([a.instance('shop/web'), a.instance('blog/api')]);
    expect(client(web, 'glance', '203.0.113.9:5432')).toBe('host 10.9.0.101');
    expect(ask(web, '10.9.0.101:80', '10.9.0.102:80', '127.0.0.1:8379')).toEqual(['host', 'host', refused]);
    const opened = ['10.0.3.7:5432', '10.82.0.1:20012', '10.9.0.101:8379', '10.9.0.102:8379'];
    const never = ['169.254.77.1:5432', '10.82.0.1:8379', '10.9.0.102:20012', `${api.network?.address}:3000`];
    const all = [...opened, ...never];
    expect(new Set(ask(web, ...all, ...all))).toEqual(new Set([refused]));
    const counted = await a.instance('shop/web', ({ network }) => all.every((each) => network?.refused[each] === 2));
    expect(Object.keys(counted.network?.refused ?? {})).toHaveLength(all.length);

    await a.app('shop', { web: { door, reaches: ['10.0.0.0/8', 'app@blog/api'] }, bad: { reaches: ['169.254.77.1'] } });
    expect(ask(web, ...all)).toEqual(['host', 'api', 'host', 'host', ...never.map(() => refused)]);
    expect((await a.status()).refused?.['app@shop/bad']).toContain(
      '169.254.77.1 is not in door-network.allow-networks',
    );
  });

  it('forwards nothing else until the operator enables forwarding', async () => {
    const behind = await net.namespace();
    net.ip(
      b,
      `link add eth1 type veth peer eth0 netns ${behind.pid}`,
      'addr add 10.8.0.1/24 dev eth1',
      'link set eth1 up',
    );
    net.ip(behind, 'addr add 10.8.0.2/24 dev eth0', 'link set eth0 up', 'route add default via 10.8.0.1');
    net.ip(net.world, 'route add 10.8.0.0/24 via 10.9.0.102');
    await until(() => inside(b, 'cat', '/proc/sys/net/ipv4/conf/eth1/forwarding') === '1');
    expect(client(behind, 'glance', '10.9.0.100:5432')).toBe('timeout');
    inside(b, 'sh', '-c', 'echo 1 >/proc/sys/net/ipv4/ip_forward');
    await until(() => client(behind, 'glance', '10.9.0.100:5432') === 'host 10.8.0.2');
  });

  it.each(['127.0.0.1', '10.0.3.7'])('resolves names with a resolver at %s', async (address) => {
    const resolver = net.background(address === '127.0.0.1' ? a : net.world, 'resolve', `${address}:53`);
    onTestFinished(() => {
      resolver.child.kill();
      writeFileSync(join(a.dir, 'resolv.conf'), '');
    });
    await resolver.prints('listens');
    writeFileSync(join(a.dir, 'resolv.conf'), `nameserver ${address}\n`);
    await a.app('shop', { lookup: job('getent ahostsv4 shop.test') });
    expect((await a.instance('shop/lookup', hasEnded)).lastOutput?.join()).toContain('203.0.113.9');
  });

  it('keeps open connections when the last door disappears, and stops the instance after the last of them', async () => {
    await a.app('shop', { web: { door } });
    const web = await a.instance('shop/web');
    await putDoors(b, 1);
    const held = [await hold(a, 'web'), await hold(b, 'web')];
    await a.app('shop', {});
    for (const host of [a, b]) await putDoors(host, 0, { doors: [] });
    expect([...ask(a, shop), ...ask(b, shop)]).toEqual([refused, refused]);
    await a.endTree('SIGKILL');
    await a.start();
    expect((await a.status()).containers).toMatchObject([{ phase: 'stopping', network: { door: 'draining' } }]);
    for (const each of held) {
      await echoes(each, 'still there');
      each.child.kill();
    }
    await a.until('it has stopped', () => !lives(web));
  });

  it('stops an instance with open connections when its time to drain is over', async () => {
    await a.app('shop', { web: { door: { ...door, drain: 0.3 } } });
    await a.instance('shop/web');
    const held = await hold(a, 'web');
    await a.app('shop', {});
    await held.prints('closed');
  });

  it('serves without a tree, is taken over by the next one, and gives a crashed instance its door again', async () => {
    await a.app('shop', { web: { door } });
    const web = await a.instance('shop/web');
    const held = await hold(a, 'web');
    const rules = (): string => inside(a, 'nft', '--terse', 'list', 'table', 'ip', 'lithos');
    const before = rules();
    await a.endTree('SIGKILL');
    expect(ask(a, shop)).toEqual(['web']);
    await a.start();
    await echoes(held, 'taken over');
    expect(rules()).toBe(before);
    expect((await a.status()).doors).toEqual({ version: 'v1', problem: null });
    kill(web.pid);
    await a.instance('shop/web', ({ pid, network }) => pid !== web.pid && network?.door === 'open');
    expect(ask(a, shop)).toEqual(['web']);
    inside(a, 'nft', 'flush', 'ruleset');
    await until(() => ask(a, shop)[0] === 'web');
  });

  it('aborts waiting connections to a lost host', async () => {
    await a.app('shop', { worker: {} });
    await b.app('shop', { web: { door } });
    const [worker] = await Promise.all([a.instance('shop/worker', ({ pid }) => pid), b.instance('shop/web')]);
    await putDoors(a, 1);
    const held = [await hold(a, 'web'), await hold(worker, 'web')];
    await putDoors(a, 1, { lost: [b.address] });
    for (const each of held) await each.prints('ECONNABORTED');
    expect(ask(a, shop)).toEqual([refused]);
    kill((await b.instance('shop/web')).pid);
  });

  it('aborts only repeatable requests if a host is silent for a moment', async () => {
    await b.app('shop', { web: { door } });
    await b.instance('shop/web');
    await putDoors(a, 1);
    const [other, repeatable, idle] = [
      await hold(a, 'web'),
      await hold(a, 'web', repeatableSource),
      await hold(a, 'web', repeatableSource),
    ];
    net.network.connect(2, false);
    try {
      for (const each of [other, repeatable]) each.child.stdin?.write('request');
      await repeatable.prints('ECONNABORTED');
    } finally {
      net.network.connect(2, true);
    }
    await other.prints('request');
    await echoes(idle, 'later');
    kill((await b.instance('shop/web')).pid);
  });

  it('follows the verdicts of the agent, and opens without them when the agent is silent', async () => {
    await b.app('shop', { web: { door } });
    const { name, pid } = await b.instance('shop/web');
    const judged = async (run: number | null, ok: boolean) => {
      await b.client().putChecks({ [name]: { pid: run ?? 0, ok } });
      return ask(b, shop)[0];
    };
    expect(await judged(pid, false)).toBe(refused);
    expect(await judged(1, true)).toBe(refused);
    expect(await judged(pid, true)).toBe('web');
    expect(await judged(pid, false)).toBe(refused);
    await b.instance('shop/web');
    const ssh = { port: 22, sandbox: 'app@shop', name: 'web', remote: {} };
    await expect(putDoors(b, 0, { doors: [ssh] })).rejects.toThrow('doors.0.port: expected a whole number from 20000');
  });

  it('announces that a door has shut and that a container has ended', async () => {
    await b.app('shop', { web: { door } });
    const { name, pid } = await b.instance('shop/web');
    const leaving = new AbortController();
    let told: ContainerStatus | undefined;
    const read = async () => {
      told = (await b.client().status()).containers.find((each) => each.name === name);
    };
    let reading = Promise.resolve();
    const watching = b.client().watch(() => {
      reading = reading.then(read);
    }, leaving.signal);
    await until(() => told?.pid === pid, { what: 'the first line' });
    await b.client().putChecks({ [name]: { pid: pid ?? 0, ok: false } });
    await until(() => told?.network?.door === 'shut', { what: 'the shut door' });
    kill(pid);
    await until(() => told?.pid !== pid, { what: 'the end' });
    leaving.abort();
    await watching;
    await reading;
    await b.instance('shop/web');
  });

  it('opens the secrets of an app for that app only', async () => {
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(a.dir, 'key')]);
    const { wire } = sealSecret(readFileSync(join(a.dir, 'key.pub'), 'utf8'), 'shop', 's3cret') as { wire: string };
    const show = { ...job('echo $LISTEN'), 'secret-environ': { LISTEN: wire } };
    await a.app('shop', { show });
    await a.app('blog', { show });
    expect((await a.instance('shop/show', hasEnded)).lastOutput).toEqual(['s3cret']);
    expect(a.outputOf('shop/show')).toContain('s3cret');
    const { lastEnd } = await a.instance('blog/show', hasEnded);
    expect(lastEnd?.failure?.message).toBe('secrets: LISTEN: namespace "shop"; expected one of "blog"');
  });

  it('leaves a daemon with restart: on-failure finished, also if it has ended without a tree', async () => {
    const data = join(a.dir, 'volumes/shop/data');
    const script = 'echo run >>/data/tries; until [ -e /data/end ]; do sleep 0.1; done';
    await a.app('shop', { task: { restart: 'on-failure', environ: { SCRIPT: script } } });
    const task = await a.instance('shop/task', ({ pid }) => pid && existsSync(join(data, 'tries')));
    await a.endTree('SIGKILL');
    writeFileSync(join(data, 'end'), '');
    await until(() => !lives(task));
    await a.start();
    expect(await a.instance('shop/task', hasEnded)).toMatchObject({ lastEnd: { exitCode: 0 }, failing: null });
    expect(readFileSync(join(data, 'tries'), 'utf8')).toBe('run\n');
  });

  it('starts a job once, also over a killed tree and the loss of runtime-dir', async () => {
    const data = join(a.dir, 'volumes/shop/data');
    await a.app('shop', {
      quick: job('echo quick >>/data/runs'),
      unseen: job('echo unseen >>/data/runs; until [ -e /data/go ]; do sleep 0.1; done; exit 7'),
      cut: job('echo cut >>/data/runs; exec sleep 1000'),
    });
    const runs = (): readonly string[] => readFileSync(join(data, 'runs'), 'utf8').trim().split('\n').sort();
    await a.instance('shop/quick', hasEnded);
    const unseen = await a.instance('shop/unseen', ({ pid }) => pid && runs().length === 3);
    await expect(a.client().restart(unseen.name, 'test')).rejects.toThrow('starts only once');
    await a.endTree('SIGKILL');
    writeFileSync(join(data, 'go'), '');
    await until(() => !lives(unseen));
    await a.start();
    await a.instance('shop/unseen', hasEnded);
    const cut = await a.instance('shop/cut', ({ pid }) => pid);
    await a.endTree('SIGKILL');
    kill(cut.knotPid);
    for (const each of ['state', 'journal.json']) rmSync(join(a.dir, 'run', each), { recursive: true });
    await a.start();
    expect((await a.status()).containers).toMatchObject([
      { phase: 'ended', lastEnd: { failure: { message: expect.stringContaining('interrupted') } } },
      { phase: 'ended', lastEnd: { exitCode: 0 } },
      { phase: 'ended', lastEnd: { exitCode: 7 } },
    ]);
    expect(runs()).toEqual(['cut', 'quick', 'unseen']);
    await a.app('shop', {});
    expect(readdirSync(join(a.dir, 'volumes/.lithos/jobs'))).toEqual([]);
    expect(readFileSync(join(a.dir, 'run/metrics.prom'), 'utf8')).not.toContain('quick');
  });

  it('gives each app its own ids and volumes, and removes volumes only when they are unused', async () => {
    const owners = new Set<number>();
    for (const name of ['shop', 'blog']) {
      await a.app(name, { fill: job('touch /data/file') });
      await a.instance(`${name}/fill`, hasEnded);
      owners.add(statSync(join(a.dir, 'volumes', name, 'data/file')).uid);
    }
    expect([...owners].map((uid) => uid % 65_536)).toEqual([999, 999]);
    await until(async () => (await a.client().volumes())['app@blog']?.data !== undefined);
    await expect(a.client().removeVolumes('app@shop')).rejects.toThrow('still has containers');
    await expect(a.client().removeVolumes('box')).rejects.toThrow('does not allow it');
    await expect(a.client().removeVolumes('app@')).rejects.toThrow('not the name of a sandbox');
    expect(a.lithos('switch', '--master', a.master, 'app@shop', a.file({}))).toMatchObject({ code: 0, err: '' });
    await a.client().removeVolumes('app@shop');
    expect(['shop', 'blog'].map((name) => existsSync(join(a.dir, 'volumes', name)))).toEqual([false, true]);
  });

  it('lets containers reach the internet over IPv6 once their host can, and nothing else', async () => {
    const [outside, lan] = ['2001:db8:9::9', '2001:db8:1::'];
    const closed = [`${lan}100`, 'fd00:77::7', '64:ff9b::10.0.3.7', '2002:a00:307::1'];
    const setting = (key: string) => inside(a, 'cat', `/proc/sys/net/ipv6/conf/${key}`);
    await a.app('shop', { web: { door } });
    const web = await a.instance('shop/web');
    expect(inside(web, 'ip', '-6', 'addr', 'show', 'dev', 'eth0')).toBe('');
    expect([setting('all/forwarding'), inside(a, 'nft', 'list', 'tables')]).toEqual(['0', 'table ip lithos']);

    net.ip(
      net.world,
      ...[outside, '64:ff9b::203.0.113.9', ...closed].map((each) => `addr add ${each}/64 dev eth0 nodad`),
    );
    for (const place of [net.world, a])
      await net
        .background(place, 'serve', '[::]:7000', ...(place === a ? [] : [`[${outside}]:7000/udp`]))
        .prints('listens');
    // Most hosts learn their route in this way, and lose it when they become a router.
    inside(net.world, 'sh', '-c', 'echo 1 >/proc/sys/net/ipv6/conf/eth0/forwarding');
    net.ip(a, `addr add ${lan}101/64 dev eth0 nodad`);
    client(net.world, 'advertise');
    await until(() => client(web, 'glance', `[${outside}]:7000`) === `host ${lan}101`);
    expect(inside(a, 'ip', '-6', 'route', 'show', 'default')).toContain('proto ra');
    expect(['eth0/forwarding', 'eth0/accept_ra'].map(setting)).toEqual(['0', '1']);
    expect(ask(web, `[${outside}]:7000/udp`, '[64:ff9b::203.0.113.9]:7000')).toEqual(['host', 'host']);
    const forbidden = [...closed, `${lan}101`].map((each) => `[${each}]:7000`);
    expect(ask(a, ...forbidden)).toEqual(Array(5).fill('host'));
    expect(ask(web, ...forbidden)).toEqual(forbidden.map(() => refused));
    expect(client(web, 'glance', '[fe80::1%eth0]:7000')).toBe('timeout');

    await a.app('blog', { first: job(`exec /usr/bin/bash -c 'exec 3<>/dev/tcp/${outside}/7000 && head -c4 <&3'`) });
    expect((await a.instance('blog/first', hasEnded)).lastOutput?.join()).toContain('host');

    // The host forwards for nobody else, and nobody reaches a container.
    const own = /fd\S+(?=\/128)/.exec(inside(web, 'ip', '-6', 'addr', 'show', 'dev', 'eth0'))?.[0];
    await net.background(web, 'serve', '[::]:7000').prints('listens');
    net.ip(net.world, `route add ${own} via ${lan}101`);
    expect(ask(net.world, `[${own}]:7000`)).toEqual([refused]);
    net.ip(b, `addr add ${lan}102/64 dev eth0 nodad`, `route add ${outside} via ${lan}101`);
    inside(b, 'sh', '-c', 'echo 0 >/proc/sys/net/ipv6/conf/eth0/accept_redirects');
    expect(client(b, 'glance', `[${outside}]:7000`)).toBe('timeout');
    await a.endTree('SIGKILL');
    await a.start();
    expect([client(b, 'glance', `[${outside}]:7000`), ...ask(web, `[${outside}]:7000`)]).toEqual(['timeout', 'host']);
  });

  it('leaves nothing in the network of the host after a shutdown', async () => {
    await a.app('shop', { web: { door } });
    await a.instance('shop/web');
    expect(await a.endTree('SIGTERM')).toBe(0);
    expect(inside(a, 'nft', 'list', 'ruleset')).toBe('');
    expect(inside(a, 'cat', '/proc/sys/net/ipv4/conf/eth0/forwarding')).toBe('0');
    expect(inside(a, 'cat', '/proc/sys/net/ipv6/conf/all/forwarding')).toBe('0');
    await until(() => !inside(a, 'ip', 'link').includes('lithos'));
    await a.start();
  });
});
