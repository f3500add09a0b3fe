import { useMemo } from 'preact/hooks';
import { sandboxOf } from '../../../src/apps/model/names.ts';
import { Lines, Notes, shortName } from '../container-log/lines.tsx';
import { useLog } from '../container-log/use-log.ts';
import { Link } from '../navigation/link.tsx';

const shownLines = 100;

export function AppLog({ app }: { app: string }) {
  const name = sandboxOf(app);
  const { lines, notes, problem } = useLog({ name, host: null });
  const shown = useMemo(() => lines?.slice(-shownLines), [lines]);
  return (
    <section class="app-log" aria-label="Log">
      <div class="bar">
        <h2>Log</h2>
        <Link href={`/container-log?${new URLSearchParams({ name })}`}>More lines and search</Link>
      </div>
      {problem !== null && <p class="trouble">{problem}</p>}
      <Notes notes={notes} />
      {shown !== undefined && <Lines lines={shown} follows nameOf={shortName} />}
    </section>
  );
}
