import { useState } from 'preact/hooks';
import type { LogLine } from '../../../src/agent/logs/api.ts';
import { Frame } from '../cantal/frame.tsx';
import type { PageProps } from '../lazy-page.tsx';
import { Link } from '../link.tsx';
import { setParams } from '../place.ts';
import { containerMetricsHref } from './address.ts';
import { Lines, Notes } from './lines.tsx';
import { useLog } from './use-log.ts';

/** Container output: ?name=SANDBOX[/PROCESS[.N]]&host=HOST&q=TEXT. The default is all hosts. */
export function ContainerLogPage({ place }: PageProps) {
  const name = place.params.get('name') ?? '';
  const host = place.params.get('host');
  const search = place.params.get('q') ?? '';
  const { connection, lines, notes, problem } = useLog({ name, host });
  /** The frozen lines while following is paused; null while following. */
  const [held, setHeld] = useState<readonly LogLine[] | null>(null);
  const all = held ?? lines ?? [];
  const shown = all.filter((line) => matches(line, search));
  const sandbox = name.split('/')[0] ?? '';
  return (
    <Frame
      title="Output"
      of={`${name}${host === null ? ', all hosts' : ` on ${host}`}`}
      connection={connection}
      problem={problem}
    >
      <section aria-labelledby="output-title" class="container-log">
        <div class="bar">
          <h2 id="output-title">{name}</h2>
          <p class="muted" role="status">
            {search === '' ? `${all.length} lines` : `${shown.length} of ${all.length} lines`}
          </p>
          <input
            type="search"
            placeholder="Search"
            aria-label="Search in the lines"
            value={search}
            onInput={(event) => setParams({ q: event.currentTarget.value })}
          />
        </div>
        <div class="buttons log-ways">
          <button
            type="button"
            aria-pressed={held === null}
            onClick={() => setHeld(held === null ? (lines ?? []) : null)}
          >
            Follow
          </button>
          {host !== null && <Link href={`/container-log?${new URLSearchParams({ name })}`}>all hosts</Link>}
          {name !== sandbox && (
            <Link href={`/container-log?${new URLSearchParams({ name: sandbox })}`}>all of {sandbox}</Link>
          )}
          <Link href={containerMetricsHref(name, host)}>metrics</Link>
        </div>
        <Notes notes={notes} />
        {lines !== null && <Lines lines={shown} follows={held === null} />}
      </section>
    </Frame>
  );
}

function matches({ host, instance, text }: LogLine, search: string): boolean {
  return `${host} ${instance ?? ''} ${text}`.toLowerCase().includes(search.toLowerCase());
}
