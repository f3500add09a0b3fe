import { formatBytes, formatCount } from '../common/format.ts';
import type { PageProps } from '../navigation/lazy-page.tsx';
import { Link } from '../navigation/link.tsx';
import { setParams } from '../navigation/place.ts';
import { type Answers, tipsIn } from './answer.ts';
import { shownName } from './cgroup-name.ts';
import { useCgroupProcesses } from './cgroup-processes.ts';
import { CgroupName, ContainerWords, type Containment, containmentOf } from './cgroup-words.tsx';
import { Frame } from './frame.tsx';
import { openOf } from './open-groups.ts';
import type { Process } from './process-tree.ts';
import { equal, like, rateOf, sumBy, tipOf } from './rules.ts';
import { useStream } from './stream.ts';
import { percent } from './units.ts';

/** Half a minute. */
const rateSamples = 16;

const overview = {
  // Controller metrics if the host has them, otherwise the usage of the processes.
  usage: rateOf(equal('metric', 'cgroup.cpu.usage'), rateSamples),
  ticks: rateOf(like('metric', '^processes\\.(user|system)_time$'), rateSamples, sumBy('cgroup')),
  memory: tipOf(equal('metric', 'cgroup.memory.current')),
  rss: tipOf(equal('metric', 'processes.rss')),
  limit: tipOf(equal('metric', 'cgroup.memory.max')),
  kills: tipOf(equal('metric', 'cgroup.memory.events.oom_kill')),
};

export function CgroupsPage({ place }: PageProps) {
  const { answers, connection, timestamp, error } = useStream(overview);
  const { byCgroup, isKnown, problem } = useCgroupProcesses();
  return (
    <Frame title="Cgroups" connection={connection} problem={error ?? problem}>
      <Groups
        answers={answers}
        byCgroup={byCgroup}
        filter={place.params.get('q') ?? ''}
        opened={place.params.get('open')}
        known={timestamp > 0 && isKnown}
      />
    </Frame>
  );
}

interface GroupsProps {
  readonly answers: Answers;
  readonly byCgroup: ReadonlyMap<string, readonly Process[]>;
  readonly filter: string;
  /** Comma-separated names of the expanded groups; null selects the default. */
  readonly opened: string | null;
  readonly known: boolean;
}

function Groups({ answers, byCgroup, filter, opened, known }: GroupsProps) {
  const by = (id: string) => new Map(tipsIn(answers, id).map(({ labels, value }) => [labels.cgroup ?? '', value]));
  const [usage, ticks, memory, limit, kills] = [by('usage'), by('ticks'), by('memory'), by('limit'), by('kills')];
  const rss = by('rss');
  const names = [...new Set([...memory.keys(), ...usage.keys(), ...byCgroup.keys()])]
    .filter((name) => name.includes(filter) || shownName(name).includes(filter))
    .sort();
  const tips = new Map(
    ['usage', 'memory'].flatMap((id) => tipsIn(answers, id).map(({ labels }) => [labels.cgroup ?? '', labels])),
  );
  const containment = (name: string): Containment => byCgroup.get(name)?.[0] ?? containmentOf(tips.get(name) ?? {});
  const groups = Map.groupBy(names, (name) => name.split('.')[0] ?? name);
  const open = openOf([...groups.keys()], names.length, opened, filter);
  const toggle = (group: string) => {
    const next = new Set(open);
    if (!next.delete(group)) next.add(group);
    setParams({ open: next.size === 0 ? 'none' : [...next].join(',') });
  };
  const memoryOf = (name: string) => memory.get(name) ?? rss.get(name) ?? null;
  const cpuOf = (name: string) => {
    const micros = usage.get(name) ?? null;
    return micros === null ? (ticks.get(name) ?? null) : micros / 10_000;
  };
  return (
    <section aria-labelledby="groups-title">
      <div class="bar">
        <h2 id="groups-title">Control groups</h2>
        <p class="muted" role="status">
          {names.length}
        </p>
        <input
          type="search"
          placeholder="Filter by name"
          aria-label="Filter cgroups by name"
          value={filter}
          onInput={(event) => setParams({ q: event.currentTarget.value })}
        />
      </div>
      {known && names.length === 0 && (
        <p class="muted">
          {filter === ''
            ? 'No process of this host is in a control group with a name.'
            : `No control group has “${filter}” in its name.`}
        </p>
      )}
      {names.length > 0 && (
        <table class="grouped cards">
          <thead>
            <tr>
              <th scope="col">Name</th>
              <th scope="col" class="number">
                CPU
              </th>
              <th scope="col" class="number">
                Memory
              </th>
              <th scope="col" class="number">
                Limit
              </th>
              <th scope="col" class="number">
                Processes
              </th>
              <th scope="col" class="number">
                OOM kills
              </th>
            </tr>
          </thead>
          {[...groups].map(([group, members]) => (
            <tbody key={group}>
              <tr class="group">
                <th scope="rowgroup" colSpan={6}>
                  <button type="button" aria-expanded={open.has(group)} onClick={() => toggle(group)}>
                    {shownName(group)}
                  </button>{' '}
                  <span class="muted">{members.length}</span>
                  <span class="group-sums">
                    {percent.format(sumOver(members, cpuOf))} CPU, {formatBytes(sumOver(members, memoryOf))}
                  </span>
                </th>
              </tr>
              {open.has(group) &&
                members.map((name) => (
                  <tr key={name}>
                    <th scope="row">
                      <Link href={`/local/cgroups?name=${encodeURIComponent(name)}`}>
                        <CgroupName name={name} />
                      </Link>
                      <ContainerWords {...containment(name)} />
                    </th>
                    <td class="number" data-label="CPU">
                      {percent.format(cpuOf(name))}
                    </td>
                    <td class="number" data-label="Memory">
                      {formatBytes(memoryOf(name))}
                    </td>
                    <td class="number muted" data-label="Limit">
                      {limitText(limit.get(name) ?? null)}
                    </td>
                    <td class="number" data-label="Processes">
                      {byCgroup.get(name)?.length ?? 0}
                    </td>
                    <td class="number muted" data-label="OOM kills">
                      {formatCount(kills.get(name) ?? null)}
                    </td>
                  </tr>
                ))}
            </tbody>
          ))}
        </table>
      )}
    </section>
  );
}

/** A cgroup's figures include those below it, so only the topmost ones count. */
function sumOver(names: readonly string[], figureOf: (name: string) => number | null): number {
  const all = new Set(names);
  const hasParent = (name: string): boolean =>
    [...name.matchAll(/\./g)].some(({ index }) => all.has(name.slice(0, index)));
  return names.reduce((sum, name) => (hasParent(name) ? sum : sum + (figureOf(name) ?? 0)), 0);
}

/** cgroup v1 reports "no limit" as the largest multiple of the page size. */
const limitless = 2 ** 60;
function limitText(bytes: number | null): string {
  return bytes !== null && bytes >= limitless ? 'none' : formatBytes(bytes);
}
