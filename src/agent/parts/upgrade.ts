// What an agent does while the hosts of its cluster differ in version.
import { appsStateOf } from '../../apps/model/state.ts';
import { errorText } from '../../base/error-text.ts';
import { version } from '../../base/version.ts';
import { isBefore } from '../../base/versions.ts';
import { type HostVersion, upgradeRefusal } from '../../client/upgrade-rule.ts';
import { isConverted, readableFrom } from '../../formats/apps-state.ts';
import { convertingVersion } from '../../formats/preceding.ts';
import type { Schedule } from '../../verwalter/schedule/schedule.ts';
import { keepBeforeConversion } from '../../verwalter/schedule/storage.ts';
import type { Verwalter } from '../../verwalter/verwalter.ts';
import type { Stops } from '../daemon.ts';
import type { AgentNode } from '../node/node.ts';
import { countedHosts, earlierReleases } from '../upgrade/versions.ts';

export interface Upgrade {
  /** Why the cluster accepts no change. Null: it does. */
  refusal(): string | null;
  /** For the scheduler: the versions of the hosts whose minor version is older than that of this one, by hostname. */
  outdated(): Readonly<Record<string, string>>;
  /** The oldest minor version that can use the stored data. */
  readableFrom(): string;
  /** Call it before verwalter can replace its stored schedule. */
  follow(verwalter: Pick<Verwalter, 'onChange'>): void;
}

export function startUpgrade(node: AgentNode, schedule: () => Schedule | null, { stops, warn }: Stops): Upgrade {
  const { cluster, hostname, options } = node;

  function hosts(): readonly HostVersion[] {
    const data = schedule()?.data;
    const stored = isConverted(data) ? [] : Object.entries(appsStateOf(data)?.hosts ?? {});
    return countedHosts({
      self: { hostname, version },
      peers: cluster.peerViews(),
      unconverted: stored.flatMap(([name, { id }]) => (id !== undefined && cluster.isForgotten(id) ? [] : name)),
      uptimeMs: performance.now(),
    });
  }

  function keep(unconverted: Schedule | null): void {
    try {
      if (unconverted !== null) keepBeforeConversion(options.storageDir, convertingVersion, unconverted);
    } catch (error) {
      warn(`the schedule from before the conversion cannot be kept: ${errorText(error)}`);
    }
  }
  const unconverted = (): Schedule | null => (isConverted(schedule()?.data) ? null : schedule());

  // An older scheduler would drop what it does not know.
  cluster.barCandidates((other) => isBefore(other, readableFrom(schedule()?.data)));

  return {
    refusal: () => upgradeRefusal(hosts()),
    outdated: () => earlierReleases(hosts(), version),
    readableFrom: () => readableFrom(schedule()?.data),
    follow(verwalter) {
      let last = unconverted();
      // Also now, because the agent may end between the conversion and the write below.
      keep(last);
      stops.push(
        verwalter.onChange(() => {
          const now = unconverted();
          if (now === null) keep(last);
          last = now;
        }),
      );
    },
  };
}
