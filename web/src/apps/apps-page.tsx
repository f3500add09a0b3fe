import type { AppsView } from '../../../src/apps/model/api.ts';
import { Frame } from '../cantal/frame.tsx';
import { usePoll } from '../cantal/poll.ts';
import type { Problem } from '../client/api.ts';
import type { PageProps } from '../navigation/lazy-page.tsx';
import { AppList, NoApps } from './app-list.tsx';

const everyMs = 3_000;

export function AppsPage({ place }: PageProps) {
  const { value, problem } = usePoll<AppsView>('/v1/apps', everyMs);
  const problems = usePoll<{ readonly problems: readonly Problem[] }>('/v1/problems', everyMs).value?.problems ?? [];
  return (
    <Frame title="Apps" of={value?.domain ?? ''} problem={problem}>
      {value !== null &&
        (value.apps.length === 0 ? (
          <NoApps />
        ) : (
          <AppList apps={value.apps} problems={problems} filter={place.params.get('q') ?? ''} />
        ))}
    </Frame>
  );
}
