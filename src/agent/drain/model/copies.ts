// Decides which copies for another site still keep a drained host from being empty.
import type { AppView } from '../../../apps/model/api.ts';
import type { VolumesView } from '../../../apps/storage/model/view.ts';

export interface OpenCopy {
  readonly text: string;
  /** Whether waiting can help. */
  readonly isAwaited: boolean;
}

/** Those of the copies on the host that no other host has. `stored` lists them as `APP/VOLUME`. */
export function openCopies(host: string, stored: readonly string[], apps: readonly AppView[]): readonly OpenCopy[] {
  return stored.flatMap((title) => {
    const [app, name] = title.split('/');
    const { standby } = apps.find((each) => each.name === app) ?? {};
    if (standby?.role !== 'standby') return [];
    const { host: receiver, upTo = null, isSent } = standby.volumes.find((each) => each.name === name) ?? {};
    if (receiver !== host && upTo !== null) return [];
    const head = `The standby's copy of ${title} is still on ${host}`;
    if (receiver === host) return { text: `${head}, because no other host can take it.`, isAwaited: false };
    if (isSent) return { text: `${head}. Repeat the command to wait again.`, isAwaited: true };
    if (standby.isHeard && receiver === undefined) return [];
    return { text: `${head}, and ${standby.site} does not send it. ${standby.lack ?? ''}`.trim(), isAwaited: false };
  });
}

/** The keeper of the host may not answer, so those that it was to receive count too. */
export function copiesOn(host: string, before: readonly AppView[], { volumes }: VolumesView): readonly string[] {
  const listed = volumes.flatMap(({ app, name, hosts }) => (hosts.includes(host) ? `${app}/${name}` : []));
  const received = before.flatMap(({ name: app, standby }) =>
    (standby?.role === 'standby' ? standby.volumes : []).flatMap((each) =>
      each.host === host ? `${app}/${each.name}` : [],
    ),
  );
  return [...new Set([...listed, ...received])];
}
