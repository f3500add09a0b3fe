import { Command } from 'commander';
import { describe, expect, it } from 'vitest';
import { tieOf } from '../../../src/cli/install/address-ties.ts';
import { withoutSharedIps } from '../../../src/cli/install/addresses.ts';
import { missingDependencies } from '../../../src/cli/install/dependencies.ts';
import { readFacts } from '../../../src/cli/install/facts.ts';
import { optionWords, recordOptions } from '../../../src/cli/install/given-options.ts';
import { hostProblems, versionProblems } from '../../../src/cli/install/refusals.ts';
import { deployUrl } from '../../../src/cli/install/remember.ts';
import {
  chooseFirst,
  moveNote,
  planAddresses,
  planInstallations,
  possibleMove,
  publicNotes,
  takenNames,
} from '../../../src/cli/install/setup-plan.ts';
import { clusterAt, fresh, member, packagesOf } from './hosts.ts';

describe('the facts of a host', () => {
  it('have only the addresses that other hosts can keep using', () => {
    const { ips } = readFacts(`address 2: eth0    inet 203.0.113.1/32 scope global dynamic eth0\\ valid_lft 5sec
address 2: eth0    inet6 2001:db8::5/64 scope global temporary dynamic \\ valid_lft 5sec
address 2: eth0    inet6 2001:db8::1/64 scope global \\ valid_lft forever
address 3: ens10    inet 10.0.0.2 peer 10.0.0.1/32 scope global ens10
address 4: docker0    inet 172.17.0.1/16 scope global docker0
address 5: stellwerk0    inet 10.83.0.1/20 scope global stellwerk0`);
    expect(ips).toEqual(['203.0.113.1', '2001:db8::1', '10.0.0.2']);
  });

  it.each([
    ['package 0.3.0-1 installed\nstellwerk 0.3.0', { version: '0.3.0', kind: 'package' }],
    ['package 0.3.0-1 half-configured', { version: '0.3.0', kind: 'unfinished' }],
    ['package 0.2.0-1 config-files', null],
    ['package  not-installed', null],
    ['stellwerk 0.2.0', { version: '0.2.0', kind: 'other' }],
  ])('tell the installation from %j', (output, installed) => {
    expect(readFacts(output).installed).toEqual(installed);
  });
});

describe('a set of hosts', () => {
  it.each([
    [[fresh(1), fresh(1, { target: 'alias' })], /root@web1, alias are the same host/],
    [[fresh(1), fresh(2, { hostname: 'web1' })], /have the same name, web1/],
    [[fresh(1), fresh(2, { machineId: 'id1' })], /have the same \/etc\/machine-id/],
    [[member(1), member(2, '0.3.0', { clusterKeys: ['b'] })], /root@web2 is in another cluster than root@web1/],
    [[fresh(1, { architecture: 'armhf' })], /the architecture is armhf/],
    [[fresh(1, { hasSystemd: false })], /systemd does not run/],
    [[fresh(1, { format: null })], /neither apt-get nor dnf/],
  ])('is refused with one reason: %#', (hosts, reason) => {
    expect(hostProblems(hosts)).toEqual([expect.stringMatching(reason)]);
  });

  it('is refused if a member has another minor version than the command', () => {
    expect(versionProblems([member(1, '0.6.2'), fresh(2)], '0.6.0')).toEqual([]);
    expect(versionProblems([member(1, '0.5.0'), member(2, '0.7.0')], '0.6.0')).toEqual([
      expect.stringMatching(/^root@web1: .*Upgrade the hosts/),
      expect.stringMatching(/^root@web2: .*Upgrade this command/),
    ]);
  });

  it('is one cluster while its key is being changed', () => {
    expect(hostProblems([member(1), member(2, '0.3.0', { clusterKeys: ['b', 'a'] }), fresh(3)])).toEqual([]);
  });

  it('may reuse the name of a dead member, but not of a living one', () => {
    const status = clusterAt(['10.0.0.1', '10.0.0.2']);
    const nodes = status.nodes.map((node) => ({ ...node, liveness: 'dead' as const }));
    expect(takenNames([member(1), fresh(2)], status)).toEqual([expect.stringContaining('with the name web2')]);
    expect(takenNames([member(1), fresh(2)], { ...status, nodes })).toEqual([]);
  });

  it('joins the member that sees most hosts, or else the first host', () => {
    const [unused, stranded] = [1, 2].map((number) => ({ host: fresh(number), status: null }));
    const alone = { host: member(3), status: clusterAt(['10.0.0.3']) };
    const connected = { host: member(4), status: clusterAt(['10.0.0.4', '10.0.0.5']) };
    expect(chooseFirst([unused!, stranded!])).toBe(unused);
    expect(chooseFirst([unused!, alone, connected])).toBe(connected);
  });
});

describe('the installation', () => {
  const packages = packagesOf(
    ...['stellwerk_0.3.0-1_amd64.deb', 'stellwerk_0.10.0-1_amd64.deb', 'stellwerk_0.10.0-1_arm64.deb'],
    ...['stellwerk-0.10.0-1.x86_64.rpm', 'stellwerk-0.11.0-linux-x64.tar.gz'],
  );
  const filesOf = (...hosts: Parameters<typeof planInstallations>[0]) =>
    planInstallations(hosts, packages, undefined).installations.map(({ file }) => file?.path.slice(10));

  it('takes the newest package for the system of each host', () => {
    expect(
      filesOf(fresh(1), fresh(2, { architecture: 'arm64' }), fresh(3, { format: 'rpm', architecture: 'x86_64' })),
    ).toEqual(['stellwerk_0.10.0-1_amd64.deb', 'stellwerk_0.10.0-1_arm64.deb', 'stellwerk-0.10.0-1.x86_64.rpm']);
  });

  it('gives a new host the version of the cluster, and says that a newer one is there', () => {
    expect(filesOf(member(1), fresh(2))).toEqual([undefined, 'stellwerk_0.3.0-1_amd64.deb']);
    expect(planInstallations([member(1)], packages, undefined).notes).toEqual([expect.stringContaining('upgrade')]);
  });

  it('names the file that is missing', () => {
    expect(() => filesOf(member(1, '0.2.0'), fresh(2))).toThrow(
      /stellwerk_0.2.0-1_amd64.deb, which is not in \/packages/,
    );
  });

  it('changes no version', () => {
    expect(filesOf(member(1, '0.2.0'), member(2, '0.3.0'))).toEqual([undefined, undefined]);
    const other = fresh(2, { installed: { version: '0.2.0', kind: 'package' } });
    expect(() => filesOf(member(1), other)).toThrow('stellwerk hosts upgrade root@web2');
  });

  it('is repeated after an interruption', () => {
    const interrupted = fresh(1, { installed: { version: '0.3.0', kind: 'unfinished' } });
    expect(filesOf(interrupted)).toEqual(['stellwerk_0.3.0-1_amd64.deb']);
  });

  it('includes nginx only for a router, and wireguard-go only without the module', () => {
    const names = (changes: Parameters<typeof fresh>[1], router?: boolean) =>
      missingDependencies(fresh(1, { programs: [], ...changes }), router).map(({ name }) => name);
    expect(names({})).toContain('nginx');
    expect(names({}, false)).not.toContain('nginx');
    expect(names({ wantsRouter: false })).not.toContain('nginx');
    expect(names({ wantsRouter: false }, true)).toContain('nginx');
    expect(names({})).not.toContain('wireguard-go');
    expect(names({ hasWireguardModule: false })).toContain('wireguard-go');
  });

  it('includes the programs of the builder', () => {
    const names = missingDependencies(fresh(1, { programs: [] }), undefined).map(({ name }) => name);
    expect(names).toEqual(expect.arrayContaining(['slirp4netns', 'e2fsprogs', 'git']));
  });
});

describe('the addresses', () => {
  type Host = ReturnType<typeof fresh>;
  const ofNew = (first: Host, ...others: readonly Host[]) => [
    ...planAddresses({ host: first, status: null }, others).values(),
  ];
  const twoNetworks = (number: number, changes: Partial<Host> = {}) =>
    fresh(number, { ips: [`203.0.113.${number}`, `10.19.0.${number}`, `10.114.0.${number}`], ...changes });
  const connected = { toFirst: ['10.114.0.1'], fromFirst: ['10.114.0.2'] };

  it('are in the private network that connects all hosts', () => {
    expect(ofNew(twoNetworks(1), twoNetworks(2, connected))).toEqual(['10.114.0.1']);
  });

  it('are public if one host is not in that network, although its numbers fit', () => {
    expect(ofNew(twoNetworks(1), twoNetworks(2, connected), twoNetworks(3))).toEqual(
      [1, 2, 3].map((number) => `203.0.113.${number}`),
    );
  });

  it('are those to which ssh connects for hosts behind NAT', () => {
    const hosts = [1, 2].map((number) => fresh(number, { ips: ['172.31.0.5'] }));
    expect(ofNew(hosts[0]!, hosts[1]!)).toEqual(['203.0.113.1', '203.0.113.2']);
  });

  it('are not one that forwards ports to several hosts', () => {
    const hosts = [1, 2].map((number) => fresh(number, { ips: [`10.0.0.${number}`], sshIps: ['203.0.113.9'] }));
    const [first, second] = withoutSharedIps(hosts);
    expect(ofNew(first!, second!)).toEqual(['10.0.0.1']);
  });

  it('are of IPv6 if a host has no other', () => {
    const only6 = fresh(2, { ips: ['2001:db8::2'], sshIps: ['2001:db8::2'] });
    expect(ofNew(fresh(1, { ips: ['203.0.113.1', '2001:db8::1'] }), only6)).toEqual(['2001:db8::1', '2001:db8::2']);
    expect(() => ofNew(fresh(1), only6)).toThrow(/share no network.*--address/);
  });

  it('of a single host is the one that is known to be reachable', () => {
    expect(ofNew(twoNetworks(1))).toEqual(['203.0.113.1']);
  });

  describe('of a single member', () => {
    const host = member(1, '0.4.0', { ips: twoNetworks(1).ips });
    const [alone, second] = [{ host, status: clusterAt(['203.0.113.1']) }, twoNetworks(2, connected)];
    const move = { from: '203.0.113.1', to: '10.114.0.1' };

    it('moves into the private network that it shares with all newcomers, also from behind a NAT', () => {
      expect(possibleMove(alone, [second])).toEqual(move);
      expect(possibleMove({ ...alone, host: { ...host, ips: ['10.114.0.1'] } }, [second])).toEqual(move);
      expect([...planAddresses(alone, [second], move.to)]).toEqual([['root@web1', '10.114.0.1']]);
    });

    it('stays without such a network, or if other hosts may depend on it', () => {
      expect(possibleMove(alone, [])).toBeNull();
      expect(possibleMove(alone, [second, twoNetworks(3)])).toBeNull();
      for (const status of [
        clusterAt(['10.19.0.1']),
        clusterAt(['203.0.113.1', '203.0.113.3']),
        clusterAt(['203.0.113.1'], { leader: null }),
      ])
        expect(possibleMove({ host, status }, [second])).toBeNull();
    });

    it('stays for links, for DNS behind a NAT and for options by hand, and the note has the list that moves it', () => {
      const unused = { sites: { name: null, byOptions: null }, ingress: { providers: [] }, isSetByHand: false };
      const withDns = { ...unused, ingress: { providers: [{}] } };
      expect([tieOf(unused, true), tieOf(withDns, false)]).toEqual([null, null]);
      expect(tieOf(withDns, true)).toContain('DNS');
      expect(tieOf({ ...unused, isSetByHand: true }, false)).toContain('options');
      expect(tieOf({ ...unused, sites: null }, false)).toContain('does not tell');
      const tie = tieOf({ ...unused, sites: { name: 'fra', byOptions: null } }, false);
      expect(moveNote(host, [second], ['root@web2', 'root@web1'], { ...move, tie })).toMatch(
        /linked sites.*--address 10.114.0.2,10.114.0.1$/,
      );
    });
  });

  it('get an explanation if they are public although all hosts have private ones', () => {
    const notesOf = (first: Host, other: Host) =>
      publicNotes(first, [other], planAddresses({ host: first, status: null }, [other]));
    expect(notesOf(twoNetworks(1), twoNetworks(2))).toEqual([expect.stringContaining('SSH servers')]);
    expect(notesOf(twoNetworks(1), twoNetworks(2, connected))).toEqual([]);
    expect(notesOf(fresh(1), fresh(2))).toEqual([]);
  });

  it('of a new host follow those of the cluster, and members keep theirs', () => {
    const ofJoining = (ip: string, host: Host) => [
      ...planAddresses({ host: member(1), status: clusterAt([ip]) }, [member(3), host]),
    ];
    expect(ofJoining('203.0.113.1', twoNetworks(2, connected))).toEqual([['root@web2', '203.0.113.2']]);
    expect(ofJoining('10.114.0.1', twoNetworks(2, connected))).toEqual([]);
    expect(() => ofJoining('10.114.0.1', fresh(2))).toThrow('shares no network with root@web1 (10.114.0.1)');
  });
});

it('the hosts get the options as they were typed', () => {
  const command = new Command()
    .option('--thing')
    .option('--no-thing')
    .option('--list <item>', '', (text: string) => [text.toUpperCase()])
    .option('--local <file>');
  const given = recordOptions(command);
  command.parse(['--list', 'a b', '--no-thing', '--local', 'x', '--list=c'], { from: 'user' });
  expect(optionWords(given, ['--local'])).toEqual(['--list=a b', '--no-thing', '--list=c']);
});

it.each([
  ['root@web1', 'ssh://deploy@web1'],
  ['ssh://ops@web1:2222', 'ssh://deploy@web1:2222'],
  ['root@2001:db8::1', 'ssh://deploy@[2001:db8::1]'],
])('the host %s takes deployments at %s', (target, url) => {
  expect(deployUrl(target, 'deploy')).toBe(url);
});
