import type { PageProps } from '../navigation/lazy-page.tsx';
import { CgroupDetail } from './cgroup-detail.tsx';
import { useCgroupProcesses } from './cgroup-processes.ts';
import { noContainment } from './cgroup-words.tsx';
import { Frame } from './frame.tsx';
import { all, any, equal, has, hourOf, like, perSecondFold, sumBy, tipOf } from './rules.ts';
import { useStream } from './stream.ts';

function detail(name: string) {
  const of = (regex: string) => all(like('metric', regex), equal('cgroup', name));
  const exported = all(equal('cgroup', name), any(has('group'), has('state')));
  return {
    cpu: hourOf(of('^cgroup\\.cpu\\.(usage|user|system|throttled_time)$'), perSecondFold),
    used: hourOf(of('^cgroup\\.memory\\.(current|working_set)$')),
    io: hourOf(of('^cgroup\\.io\\.[rw]bytes$'), perSecondFold, sumBy('metric')),
    pids: hourOf(of('^cgroup\\.pids\\.current$')),
    pressure: hourOf(of('^psi\\..*\\.total$'), perSecondFold),
    processCpu: hourOf(of('^processes\\.(user|system)_time$'), perSecondFold, sumBy('metric')),
    processMemory: hourOf(of('^processes\\.(rss|swap)$'), sumBy('metric')),
    own: tipOf(exported),
    states: { series: { source: 'Tip', condition: exported }, extract: ['Tip'], functions: [] },
  };
}

export function CgroupPage({ place }: PageProps) {
  const name = place.params.get('name') ?? '';
  const { answers, connection, timestamp, error } = useStream(detail(name));
  const { byCgroup, problem } = useCgroupProcesses();
  return (
    <Frame title="Cgroups" connection={connection} problem={error ?? problem}>
      <CgroupDetail
        name={name}
        place={place}
        answers={answers}
        timestamp={timestamp}
        processes={byCgroup.get(name) ?? []}
        containment={byCgroup.get(name)?.[0] ?? noContainment}
      />
    </Frame>
  );
}
