import { usePoll } from '../../cantal/poll.ts';
import { hostHref } from '../../navigation/host-href.ts';

const everyMs = 10_000;

/** Logs are local to each node, so link to the same page on the other nodes. */
export function OtherNodes({ path }: { path: string }) {
  const { value } = usePoll('GET /v1/peers', everyMs);
  const peers = value?.peers ?? [];
  if (peers.length === 0) return null;
  return (
    <p class="muted note other-nodes">
      The same on{' '}
      {peers.map(({ hostname, addr }) => (
        <a key={addr} href={hostHref({ hostname, addr }, path)}>
          {hostname}
        </a>
      ))}
    </p>
  );
}
