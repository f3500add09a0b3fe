import { run } from '../setup/programs.ts';
import type { Finding } from './finding.ts';

interface Entry {
  readonly chain?: Readonly<Record<'family' | 'table' | 'name' | 'hook' | 'policy', string>>;
  readonly rule?: Readonly<Record<'family' | 'table', string>>;
}

/** Interfaces of apps are called lithos0 and lithos-N. A firewall that names them is assumed to let them pass. */
const mention = 'lithos';

/** Empty if neither nft nor iptables can list the rules. */
export function forwarding(): readonly Finding[] {
  const [nft, iptables] = [run('nft', '--json', '--terse', 'list', 'ruleset'), run('iptables', '-S')];
  if (!nft.ok && !iptables.ok) return [];
  return [forwardingFinding(nft.ok ? nft.output : '', iptables.ok ? iptables.output : '')];
}

/** A packet must pass every table, so the rules of lithos cannot override another firewall. */
export function forwardingFinding(nftOutput: string, iptablesOutput: string): Finding {
  const feature = 'forwarding';
  const dropped = (by: string, fix: string): Finding => ({
    feature,
    available: false,
    detail: `${by} drops forwarded packets, so apps cannot reach or be reached from other hosts`,
    fix: `add to your firewall: ${fix}`,
  });
  if (/^-(P FORWARD DROP|A FORWARD -j (DROP|REJECT))/m.test(iptablesOutput) && !iptablesOutput.includes(mention)) {
    const rules = ['-i', '-o'].map((side) => `iptables -I FORWARD ${side} lithos+ -j ACCEPT`);
    // A published port may lead to another host, without passing an interface of lithos.
    rules.push('iptables -I FORWARD -m conntrack --ctstate DNAT -j ACCEPT');
    return dropped('the chain FORWARD of iptables', rules.join('; '));
  }
  // Warnings of nft are on other lines.
  const entries: readonly Entry[] = JSON.parse(/^\{.*\}/m.exec(nftOutput)?.[0] ?? '{}').nftables ?? [];
  for (const { chain } of entries) {
    if (chain?.hook !== 'forward' || chain.policy !== 'drop' || !['ip', 'inet'].includes(chain.family)) continue;
    const ofTable = entries.filter(({ rule }) => rule?.family === chain.family && rule.table === chain.table);
    if (JSON.stringify(ofTable).includes(mention)) continue;
    const name = `${chain.family} ${chain.table} ${chain.name}`;
    const rules = ['iifname', 'oifname'].map((side) => `nft 'insert rule ${name} ${side} "lithos*" accept'`);
    rules.push(`nft 'insert rule ${name} ct status dnat accept'`);
    return dropped(`the chain ${name} of nftables`, rules.join('; '));
  }
  return { feature, available: true, detail: 'no firewall drops forwarded packets by default' };
}
