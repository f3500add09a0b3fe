// Writes keepalived.conf(5). Each address is a virtual router of its own, so a change of one does not disturb the others.
import { isIPv4 } from 'node:net';
import { readinessAddress } from '../doors/api.ts';
import type { FloatingAddress, FloatingStatus, FloatingTable } from './api.ts';
import { handicapOf } from './handicap.ts';

export interface Placement extends Pick<FloatingStatus, 'hasHook' | 'routed'> {
  /** The interface with the host's address in the cluster. */
  readonly link: string;
  /** The interface for each floating address. */
  readonly links: ReadonlyMap<string, string>;
  /** The words that run floating.sh. */
  readonly script: string;
  readonly hook: string;
}

/** Equally fit routers have the same priority, so one that returns does not take the address back. */
const topPriority = 250;

export function keepalivedConfig(table: FloatingTable, placement: Placement): string {
  // A lone router keeps the address whatever its state, because nobody else could serve.
  const isChecked = table.port !== null && table.peers.length > 0;
  const lines = [
    ...block('global_defs', [
      'enable_script_security',
      'script_user root',
      // A holder whose advertisements are late loses the address.
      'vrrp_priority -20',
      'max_auto_priority -1',
      'vrrp_no_swap',
      // A host that was cut off from the others may have announced the address without their knowledge.
      'vrrp_garp_master_refresh 5',
      'vrrp_higher_prio_send_advert true',
      // A removed host still knows the id and the password.
      'vrrp_check_unicast_src',
      // Otherwise each packet postpones the holder's next advertisement, even one that it ignores. A removed host would
      // then silence the holder, and the other routers would take the address.
      'vrrp_lower_prio_no_advert true',
    ]),
    ...(isChecked ? checkOf(table, placement) : []),
    ...table.addresses.flatMap((address) => instanceOf(address, table, placement, isChecked)),
  ];
  return `${lines.join('\n')}\n`;
}

function block(head: string, lines: readonly string[]): readonly string[] {
  return [`${head} {`, ...lines.map((line) => `  ${line}`), '}'];
}

/** It has no weight. A host that hears nobody would take the address with any priority, even if it cannot serve. */
function checkOf({ port }: FloatingTable, { script }: Placement): readonly string[] {
  const run = `script "${script} check ${readinessAddress} ${port}"`;
  return block('vrrp_script router', [run, 'interval 1', 'timeout 2', 'fall 3', 'rise 1']);
}

function instanceOf(
  { ip, id, password }: FloatingAddress,
  { own, peers, isDrained }: FloatingTable,
  { link, links, script, hook, ...fitness }: Placement,
  isChecked: boolean,
): readonly string[] {
  const follow = `"${script} follow ${ip} ${hook}"`;
  const address = `${ip}/${isIPv4(ip) ? 32 : 128} dev ${links.get(ip)}`;
  // Version 3 has no password, and needs an address of its own family. For IPv6, the first one must be link-local.
  const advertised = isIPv4(own) ? (isIPv4(ip) ? [address] : []) : [`fe80::5357:${id}/128`];
  return block(`vrrp_instance stellwerk_${id}`, [
    'state BACKUP',
    `interface ${link}`,
    `virtual_router_id ${id}`,
    `priority ${topPriority - 2 * handicapOf(fitness, ip) - (isDrained ? 1 : 0)}`,
    'advert_int 1',
    ...(isIPv4(own) ? ['version 2', ...block('authentication', ['auth_type PASS', `auth_pass ${password}`])] : []),
    // Many networks of providers carry no multicast.
    `unicast_src_ip ${own}`,
    // Without any peer, keepalived would change its mode when the second host joins, and drop the address for 3 s.
    ...block('unicast_peer', peers.length > 0 ? peers : [isIPv4(own) ? '224.0.0.18' : 'ff02::12']),
    ...(advertised.length > 0 ? block('virtual_ipaddress', advertised) : []),
    ...(advertised.includes(address) ? [] : block('virtual_ipaddress_excluded', [address])),
    ...(isChecked ? block('track_script', ['router']) : []),
    `notify_master ${follow}`,
    // Two hosts have had the address, and the other one may have called the provider last.
    `notify_master_rx_lower_pri ${follow}`,
  ]);
}
