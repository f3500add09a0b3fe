// Causes that make running agents look like stopped ones. The usual advice to restart or remove those would do harm.

import { declared, isKind } from './kinds/all.ts';
import type { ClusterFacts } from './model/facts.ts';
import type { Finding } from './model/problem.ts';

type Facts = Pick<ClusterFacts, 'hostname' | 'otherKeys' | 'missingAddress'>;

function isAbsence(finding: Finding): boolean {
  return isKind(finding, 'agent-down') || isKind(finding, 'node-gone');
}

/** Replaces those of the findings about the cluster that have such a cause. */
export function withCauses(findings: readonly Finding[], facts: Facts): readonly Finding[] {
  const { hostname, missingAddress } = facts;
  const { hosts: otherKeys = [], others = 0 } = facts.otherKeys ?? {};
  const insteadOfAll = (own: Finding): readonly Finding[] => [
    own,
    ...findings.filter((each) => !isAbsence(each) && !isKind(each, 'no-leader')),
  ];
  if (missingAddress !== undefined) {
    const message = `No interface of ${hostname} has its address ${missingAddress} any more, so it hears no other host`;
    return insteadOfAll({ ...declared('address-lost'), host: hostname, message });
  }
  if (isShutOut(otherKeys, others)) {
    const message = `The agents of the other hosts run, but refuse the key of ${hostname} (${otherKeys.join(', ')}). It was probably removed from the cluster, or has missed a change of the keys. What it shows and runs may be outdated`;
    return insteadOfAll({ ...declared('key-refused', { host: hostname, side: 'own' }), host: hostname, message });
  }
  return findings.map((each) => {
    const host = each.host ?? '';
    if (!isAbsence(each) || !otherKeys.includes(host)) return each;
    const message = `The agent of ${host} runs, but has another cluster key. ${others === 1 ? 'One of the two was probably removed, has' : 'It has probably'} missed a change of the keys, or was reset to an earlier disk`;
    return { ...each, ...declared('key-refused', { host, side: others === 1 ? 'either' : 'other' }), message };
  });
}

/** Whether this host is the one with the wrong key, which one refusal does not show. `others` is the number of all other hosts. */
export function isShutOut(refusing: readonly string[], others: number): boolean {
  return refusing.length > 1 && 2 * refusing.length > others;
}
