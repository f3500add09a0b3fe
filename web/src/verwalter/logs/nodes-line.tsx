import { usePoll } from '../../cantal/poll.ts';
import { asList, asText, member } from '../../client/json.ts';
import { hostHref } from '../../navigation/host-href.ts';

const everyMs = 10_000;

/** Logs are local to each node, so link to the same page on the other nodes. */
export function OtherNodes({ path }: { path: string }) {
  const { value } = usePoll<unknown>('/v1/peers', everyMs);
  const peers = asList(member(value, 'peers')).flatMap((peer) => {
    const [hostname, addr] = [asText(member(peer, 'hostname')), asText(member(peer, 'addr'))];
    return hostname === null || addr === null ? [] : [{ hostname, addr }];
  });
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
