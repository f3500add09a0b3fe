import { useStatus } from '../cantal/status.ts';
import { useInCluster, useServes } from '../client/served.ts';
import { useNames } from '../verwalter/names.ts';
import { hostHref, sameOn } from './host-href.ts';
import { sectionOf } from './sections.ts';
import { shownHost } from './shown-host.ts';

/** The heading of the menu's part about one host. In a cluster, it switches to another host. */
export function HostChoice({ path }: { path: string }) {
  const own = useStatus().value?.hostname ?? shownHost();
  const hasPeers = useServes('GET /v1/peers') === true;
  const peers = useNames(useInCluster() === true && hasPeers).slice(1);
  if (own === null || peers.length === 0) return <p>{shownHost() ?? 'This host'}</p>;
  const open = (name: string): void => {
    const peer = peers.find(({ hostname }) => hostname === name);
    if (peer === undefined) return;
    location.assign(
      sectionOf(path)?.scope === 'host' && path !== '/local/process_metrics' ? sameOn(peer) : hostHref(peer),
    );
  };
  return (
    <p class="host-choice">
      <label>
        Host{' '}
        <select value={own} onChange={(event) => open(event.currentTarget.value)}>
          {[...new Set([own, ...peers.map(({ hostname }) => hostname)])].sort().map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      </label>
    </p>
  );
}
