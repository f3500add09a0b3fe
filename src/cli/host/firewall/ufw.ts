// The rules in ufw. Their comment marks them, also for packaging/debian/postrm.
import { portText } from '../../../lithos/doors/ports.ts';
import { readIfThere } from '../../../lithos/instance/state-dirs.ts';
import { must } from '../setup/programs.ts';
import { containerLinks, doorRange, type Needs, type Outcome } from './needs.ts';

const comment = 'stellwerk';
const withoutVrrp = {
  detail: 'ufw has the rules for Stellwerk, except that for VRRP, which needs ufw 0.36.2',
  fix: 'for floating addresses, run for each other router: ufw allow from IP',
};

/** Each is spelled as `ufw show added` prints it. */
export function ufwRules(needs: Needs, deniesOutgoing: boolean): readonly string[] {
  const toDoors = (protocols: readonly string[]): readonly string[] =>
    needs.toDoors.flatMap((name) => protocols.map((each) => `out on ${name} to any port ${doorRange} proto ${each}`));
  const outgoing = [`out on ${containerLinks}`, ...needs.cluster.map((each) => `out ${portText(each)}`)];
  return [
    `route allow in on ${containerLinks}`,
    `route allow out on ${containerLinks}`,
    `allow in on ${containerLinks} to any port 53`,
    ...[...needs.cluster, ...needs.router].map((each) => `allow ${portText(each)}`),
    ...(needs.hasVrrp ? ['allow to any proto vrrp', ...(deniesOutgoing ? ['allow out to any proto vrrp'] : [])] : []),
    ...(needs.passesOn ? toDoors(['tcp', 'udp']).map((rule) => `route allow ${rule}`) : []),
    ...(deniesOutgoing ? [...outgoing, ...toDoors(['tcp'])].map((rule) => `allow ${rule}`) : []),
  ];
}

/**
 * Returns the commands that lead from the output of `ufw show added` to the wanted rules. ufw would replace a rule of the
 * administrator for the same packets, even one that denies them, so such a rule stays instead.
 */
export function ufwCommands(added: string, wanted: readonly string[]): readonly string[] {
  const present = [...added.matchAll(/^ufw (.+?)(?: comment '(.*)')?$/gm)].map(([, rule = '', note]) => ({
    rule,
    note,
  }));
  const packetsOf = (rule: string): string => rule.replace(/\b(allow|deny|reject|limit|log-all|log) /g, '');
  const covered = new Set(present.map(({ rule }) => packetsOf(rule)));
  return [
    ...wanted.filter((rule) => !covered.has(packetsOf(rule))).map((rule) => `${rule} comment ${comment}`),
    ...present
      .filter(({ rule, note }) => note === comment && !wanted.includes(rule))
      .map(({ rule }) => rule.replace(/^(route )?/, '$1delete ')),
  ];
}

/** An inactive ufw stores the rules, and stays inactive. */
export function setUpUfw(needs: Needs): Outcome {
  const deniesOutgoing = /^DEFAULT_OUTPUT_POLICY="?(DROP|REJECT)/m.test(readIfThere('/etc/default/ufw') ?? '');
  const lacksVrrp = needs.hasVrrp === true && /^ufw 0\.(?:[12]\d|3[0-5]|36(?:\.1)?$)/m.test(must('ufw', 'version'));
  const wanted = ufwRules({ ...needs, ...(lacksVrrp && { hasVrrp: false }) }, deniesOutgoing);
  const commands = ufwCommands(must('ufw', 'show', 'added'), wanted);
  for (const command of commands) must('ufw', ...command.split(' '));
  const isActive = /^ENABLED="?yes/m.test(readIfThere('/etc/ufw/ufw.conf') ?? '');
  return {
    isChanged: commands.length > 0,
    ...(!isActive && { note: 'It stays inactive; allow SSH before you enable it.' }),
    ...(lacksVrrp && { obstacle: withoutVrrp }),
  };
}
