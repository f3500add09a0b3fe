import { usePoll } from './poll.ts';
import type { Process } from './process-tree.ts';

const everyMs = 5_000;

interface CgroupProcesses {
  readonly byCgroup: ReadonlyMap<string, readonly Process[]>;
  readonly isKnown: boolean;
  readonly problem: string | null;
}

export function useCgroupProcesses(): CgroupProcesses {
  const { value: table, problem } = usePoll('GET /all_processes', everyMs);
  const byCgroup = Map.groupBy(
    (table?.all ?? []).filter(({ cgroup }) => cgroup !== null),
    ({ cgroup }) => cgroup ?? '',
  );
  return { byCgroup, isKnown: table !== null, problem };
}
