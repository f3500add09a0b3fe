// Problems with the files that containers write outside their volumes.
import { appsOf } from '../../apps/model/state.ts';
import { groupBy } from '../../base/group-by.ts';
import { formatBytes } from '../../base/quantities.ts';
import { declared } from './kinds/all.ts';
import type { NodeFacts } from './model/facts.ts';
import type { Finding } from './model/problem.ts';

export function overflowFindings({ tree }: Pick<NodeFacts, 'tree'>): readonly Finding[] {
  if (tree.kind !== 'answers') return [];
  const { containers, overflows = [] } = tree;
  return containers.flatMap(({ name, sandbox, written }) => {
    const overflow = overflows.find((each) => each.name === name);
    const what = written?.isSealed
      ? `has a read-only root, because its written files in ${written.folder} have filled the disk`
      : overflow &&
        `was killed, because its written files took ${formatBytes(overflow.bytes)} and were about to fill the disk`;
    if (what === undefined) return [];
    const isKept = written?.isKept ?? overflow?.isKept === true;
    return {
      ...declared('written-files-full', { isKept }),
      sandbox,
      instance: name,
      subject: name,
      message: `${name} ${what}`,
    };
  });
}

export function splitDataFindings({ apps }: Pick<NodeFacts, 'apps'>): readonly Finding[] {
  return appsOf(apps?.state ?? null).flatMap(({ name: app, instances }) => {
    const writers = Object.values(instances).filter(
      ({ files, leaving, replace }) => files?.written === 'data' && !leaving && !replace,
    );
    return [...groupBy(writers, ({ process }) => process)].flatMap(([process, all]) => {
      if (all.length < 2) return [];
      const names = all.map(({ index, host }) => `${process}.${index} on ${host}`).sort();
      const message = `${all.length} instances of ${app}/${process} have each written their own data: ${names.join(', ')}`;
      return { ...declared('data-split', { app }), role: app, app, subject: `${app}/${process}`, message };
    });
  });
}
