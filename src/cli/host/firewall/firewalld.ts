// The services, the zone and the policies in firewalld. packaging/debian/postrm removes them.
import { ensureFile, ensureText } from '../../../apps/setup/files.ts';
import type { Port } from '../../../lithos/doors/api.ts';
import { portText } from '../../../lithos/doors/ports.ts';
import { readIfThere } from '../../../lithos/instance/state-dirs.ts';
import { must, run } from '../setup/programs.ts';
import { containerLinks, type Needs, type Outcome } from './needs.ts';

const folder = '/etc/firewalld';
const zone = 'stellwerk';
const services = { cluster: 'stellwerk', router: 'stellwerk-router' } as const;
const policies = { 'stellwerk-out': [zone, 'ANY'], 'stellwerk-in': ['ANY', zone] } as const;

function xml(tag: string, attributes: string, description: string, lines: readonly string[]): string {
  const body = [`<description>${description}</description>`, ...lines].map((line) => `  ${line}\n`).join('');
  return `<?xml version="1.0" encoding="utf-8"?>\n<${tag}${attributes}>\n${body}</${tag}>\n`;
}

function writeService(name: string, ports: readonly Port[], hasVrrp = false): boolean {
  const lines = [
    ...ports.map(({ protocol, port }) => `<port protocol="${protocol}" port="${port}"/>`),
    ...(hasVrrp ? ['<protocol value="vrrp"/>'] : []),
  ];
  return ensureText(`${folder}/services/${name}.xml`, xml('service', '', 'stellwerk setup replaces this file.', lines));
}

/** The administrator may add ports and rules to these. */
function writeZoneAndPolicies(): boolean {
  const links = [`<interface name="${containerLinks}"/>`, '<service name="dns"/>', '<forward/>'];
  const description = 'Containers of Stellwerk. The table lithos of nftables isolates them.';
  return [
    ensureFile(`${folder}/zones/${zone}.xml`, xml('zone', '', description, links)),
    ...Object.entries(policies).map(([name, [from, to]]) => {
      const zones = [`<ingress-zone name="${from}"/>`, `<egress-zone name="${to}"/>`];
      return ensureFile(`${folder}/policies/${name}.xml`, xml('policy', ' target="ACCEPT"', description, zones));
    }),
  ].includes(true);
}

/** The settings of each zone, such as `services: ssh`, with one value in each. */
export type Zones = ReadonlyMap<string, readonly string[]>;

/** Reads the output of --list-all-zones. */
export function parseZones(text: string): Zones {
  return new Map(
    [...`${text}\n`.matchAll(/^(\S+).*\n((?:[ \t].*\n)*)/gm)].map(([, name = '', body = '']) => [
      name,
      body.split('\n').flatMap((line) => {
        if (line.startsWith('\t')) return line.trim() || [];
        const [key, ...values] = line.trim().split(/\s+/);
        return values.map((value) => `${key} ${value}`);
      }),
    ]),
  );
}

/** What a reload would take away, although it may be what lets the administrator in. */
export function lostByReload(running: Zones, permanent: Zones, defaultZone: string): readonly string[] {
  // These programs assign their interfaces again, and an interface without a zone has the default one.
  const keepsInterfaces = [defaultZone, 'docker', 'libvirt', 'nm-shared'];
  return [...running].flatMap(([name, settings]) =>
    settings
      .filter((each) => !permanent.get(name)?.includes(each) && !each.includes(zone))
      .filter((each) =>
        each.startsWith('interfaces: ')
          ? !keepsInterfaces.includes(name)
          : /^(services|ports|protocols|sources|source-ports): |^port=|^rule .* accept\b/.test(each),
      )
      .map((each) => `${each} in the zone ${name}`),
  );
}

/** The pairs of zone and service. Zones that select by source address stay closed, because they may be a list of bans. */
export function wantedServices(
  zones: Zones,
  defaultZone: string,
  { cluster, internet }: Readonly<Record<'cluster' | 'internet', string | null>>,
): readonly (readonly [zone: string, service: string])[] {
  const zoneOf = (name: string | null): string =>
    [...zones].find(([, settings]) => settings.includes(`interfaces: ${name}`))?.[0] ?? defaultZone;
  // Apps reach the domains of each other through the router.
  const ofRouter = new Set([zoneOf(cluster), zoneOf(internet ?? cluster), zone]);
  return [[zoneOf(cluster), services.cluster], ...[...ofRouter].map((each) => [each, services.router] as const)];
}

/** An inactive firewalld gets the permanent configuration, and stays inactive. */
export function setUpFirewalld(needs: Needs): Outcome {
  const offline = (...words: readonly string[]): string => must('firewall-offline-cmd', ...words);
  const isRunning = run('firewall-cmd', '--state').ok;
  const running = isRunning ? parseZones(must('firewall-cmd', '--list-all-zones')) : null;
  const written = [
    writeService(services.cluster, needs.cluster, needs.hasVrrp),
    writeService(services.router, needs.router),
    writeZoneAndPolicies(),
  ];
  const stored = parseZones(offline('--list-all-zones'));
  const defaultZone = /^DefaultZone=(\S+)/m.exec(readIfThere(`${folder}/firewalld.conf`) ?? '')?.[1] ?? 'public';
  const internet = /^(\S+)\t0{8}\t.*\t0{8}\t/m.exec(readIfThere('/proc/net/route') ?? '')?.[1] ?? null;
  const wanted = wantedServices(running ?? stored, defaultZone, { cluster: needs.clusterInterface, internet });
  const missingIn = (zones: Zones): typeof wanted =>
    wanted.filter(([name, service]) => !zones.get(name)?.includes(`services: ${service}`));
  const missing = missingIn(stored);
  for (const [name, service] of missing) offline(`--zone=${name}`, `--add-service=${service}`);
  const isChanged = written.includes(true) || missing.length > 0;
  if (running === null) return { isChanged, note: 'It stays inactive.' };
  // An earlier run may have ended before the reload.
  if (!isChanged && missingIn(running).length === 0 && hasLoadedPorts(needs)) return { isChanged };

  // Unlike the files, this includes the interfaces that NetworkManager assigns.
  const lost = lostByReload(running, parseZones(must('firewall-cmd', '--permanent', '--list-all-zones')), defaultZone);
  if (lost.length === 0) {
    must('firewall-cmd', '--reload');
    return { isChanged: true };
  }
  const detail = `firewalld has the rules for Stellwerk, but is not reloaded, because that would remove ${lost.join(', ')}`;
  const fix = 'add what you need of these with firewall-cmd --permanent, then run: firewall-cmd --reload';
  return { isChanged, obstacle: { detail, fix } };
}

function hasLoadedPorts(needs: Needs): boolean {
  return (['cluster', 'router'] as const).every((kind) => {
    const loaded = /^ +ports:(.*)/m.exec(run('firewall-cmd', `--info-service=${services[kind]}`).output)?.[1];
    return loaded?.trim() === needs[kind].map(portText).join(' ');
  });
}
