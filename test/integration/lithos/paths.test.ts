import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { rulesFinding } from '../../../src/cli/host/doctor/forwarding.ts';
import { isTestDoorTaken, type PathResult, testDoor } from '../../../src/lithos/paths/api.ts';
import { echoServer, testConnection } from '../../../src/lithos/paths/echo.ts';
import { blame, firewallsIn } from '../../../src/lithos/paths/firewalls.ts';
import { lastingFailures, type Streaks, streaksAfter } from '../../../src/lithos/paths/streak.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';

describe('failed tests of a path', () => {
  function lasting(...results: readonly (PathResult | null)[]) {
    let streaks: Streaks<'door'> = new Map();
    for (const result of results) streaks = streaksAfter(streaks, new Map(result === null ? [] : [['door', result]]));
    return lastingFailures(streaks).get('door');
  }

  it('count from the third in a row, until one succeeds or the path is no longer tested', () => {
    expect(lasting('dropped', 'dropped')).toBeUndefined();
    expect(lasting('dropped', 'dropped', 'open', 'dropped')).toBeUndefined();
    expect(lasting('dropped', 'dropped', 'rejected')).toBe('rejected');
    expect(lasting('dropped', 'dropped', 'dropped', 'open')).toBeUndefined();
    expect(lasting('dropped', 'dropped', 'dropped', null)).toBeUndefined();
  });

  it('neither begin nor end because a host is busy', () => {
    expect(lasting('unclear', 'unclear', 'unclear', 'dropped')).toBeUndefined();
    expect(lasting('dropped', 'dropped', 'dropped', 'unclear')).toBe('dropped');
  });
});

it('the test door gives way to a door and to a side door', () => {
  const door = { port: testDoor, sandbox: 'app@shop', name: 'web', remote: {} };
  const ports = [{ protocol: 'udp', port: 53, door: testDoor, remote: {} }] as const;
  expect(isTestDoorTaken({ doors: [{ ...door, port: 20_001 }] })).toBe(false);
  expect(isTestDoorTaken({ doors: [door] })).toBe(true);
  expect(isTestDoorTaken({ doors: [], names: [{ ...door, local: [], ports }] })).toBe(true);
});

describe('one test', () => {
  async function portOf(server: Server): Promise<number> {
    onTestFinished(() => void server.close());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return (server.address() as AddressInfo).port;
  }
  const echo = (port: number, limitMs: number) => testConnection(connect(port, '127.0.0.1'), 'echo', limitMs);

  it('tells an open port from a closed one', async () => {
    const server = echoServer();
    const port = await portOf(server);
    expect(await echo(port, 60_000)).toBe('open');
    expect(await testConnection(connect(port, '127.0.0.1'), 'connect')).toBe('open');
    server.close();
    expect(await echo(port, 60_000)).toBe('refused');
  });

  it('does not blame the path if the other program is silent', async () => {
    expect(await echo(await portOf(createServer((socket) => socket.on('error', () => {}))), 50)).toBe('unclear');
  });

  it('does not blame the path if this process stalls for longer than the limit', async () => {
    const socket = connect(await portOf(echoServer()), '127.0.0.1');
    const result = testConnection(socket, 'connect', 1);
    await new Promise((resolve) => process.nextTick(resolve));
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
    expect(await result).toBe('open');
  });

  it('cannot make the echo service return more than one test needs', async () => {
    const socket = connect(await portOf(echoServer()), '127.0.0.1').on('error', () => {});
    socket.resume().write(Buffer.alloc(1 << 20));
    await new Promise((resolve) => socket.on('close', resolve));
    expect(socket.bytesRead).toBeLessThan(5_000);
  });
});

describe('the cause of a blockage', () => {
  const ofIptables = (...lines: readonly string[]) =>
    firewallsIn({ nft: '', iptables: lines.join('\n'), hasFirewalld: false });
  const ufw = ['-P FORWARD DROP', '-A ufw-before-forward -p icmp -j ACCEPT'];

  it('is ufw, Docker, or the rules of the administrator', () => {
    expect(blame(ofIptables(...ufw, '-N DOCKER-USER'))).toEqual({ cause: 'ufw', fix: 'stellwerk setup' });
    expect(blame(ofIptables('-P FORWARD DROP', '-N DOCKER-USER', '-N ufw-before-forward'))).toEqual({
      cause: "Docker's policy for the chain FORWARD",
      fix: 'stellwerk setup',
    });
    expect(blame(ofIptables('-N DOCKER-USER', '-A FORWARD -j REJECT')).fix).toMatch(/^iptables -I FORWARD .* save/);
    expect(ofIptables('-P FORWARD ACCEPT', '-N DOCKER-USER')).toEqual([]);
  });

  it('is only a guess if the firewall has rules for containers', () => {
    const firewalls = ofIptables(...ufw, '-A ufw-user-forward -i lithos-+ -j ACCEPT');
    expect(blame(firewalls).cause).toBe('a firewall, probably ufw');
    expect(rulesFinding(firewalls).available).toBe(true);
  });

  it('names all firewalls, and firewalld also without the program nft', () => {
    const firewalls = firewallsIn({ nft: '', iptables: ufw.join('\n'), hasFirewalld: true });
    expect(blame(firewalls)).toEqual({ cause: 'ufw and firewalld', fix: 'stellwerk setup' });
    expect(rulesFinding(firewalls).detail).toContain('even on a single host');
  });

  const noNft = process.getuid?.() === 0 ? missingPrograms('nft', 'unshare') : 'needs root';
  it.skipIf(skipped(noNft === null, 'the firewall check', noNft ?? '')).each([
    ['policy drop;', true],
    ['ct status dnat accept; counter reject;', true],
    ['jump last;', true],
    ['tcp dport 25 reject;', false],
    ['policy drop; accept;', false],
    ['policy drop; iifname "lithos-*" accept;', false],
  ])('is a chain of nftables with `%s`: %s', (rules, isBlocking) => {
    const input = `table inet own { chain last { drop; }; chain pass { type filter hook forward priority 0; ${rules} }; }`;
    const script = 'nft "$1"; nft --json list ruleset';
    const nft = execFileSync('unshare', ['--net', 'sh', '-ec', script, 'sh', input], { encoding: 'utf8' });
    const { detail } = rulesFinding(firewallsIn({ nft, iptables: '', hasFirewalld: false }));
    expect(detail.includes('blocked by the chain inet own pass of nftables')).toBe(isBlocking);
  });
});
