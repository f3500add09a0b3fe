import type { PageProps } from '../navigation/lazy-page.tsx';
import { Link } from '../navigation/link.tsx';
import { titleOf } from '../navigation/sections.ts';
import { Frame } from './frame.tsx';

/** Replaces the cluster-wide pages if this agent knows no other hosts. */
export function NoClusterPage({ place }: PageProps) {
  return (
    <Frame title={titleOf(place.path) ?? ''}>
      <section aria-labelledby="alone-title">
        <h2 id="alone-title">This agent is in no cluster</h2>
        <div class="prose">
          <p>
            It only knows its own host: <Link href="/local/status">its figures</Link>.
          </p>
          <p>
            Agents that are started with the same <code>--cluster-name</code> and with <code>--join ADDRESS:PORT</code>{' '}
            of one of them find each other, and each shows all hosts here.
          </p>
        </div>
      </section>
    </Frame>
  );
}
