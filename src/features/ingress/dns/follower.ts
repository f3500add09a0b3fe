// Keeps the records of all names on the ready routers. Only the host on duty has a follower.

import type { Records } from '../../../apps/model/records.ts';
import { errorText } from '../../../base/error-text.ts';
import { repeater } from '../../../base/repeater.ts';
import type { DnsStatus, RouterView } from '../api.ts';
import type { Provider } from '../records.ts';
import type { IngressSettings } from '../settings.ts';
import type { Stance } from './plan.ts';
import type { OpenProvider, Zones } from './provider.ts';
import { noOtherSites, type OtherSites } from './site-watch.ts';
import { type Env, initialState, otherAddresses, type State, statusOf, withSettings } from './state.ts';
import { type Event, ownerChanges, type Request, step } from './step.ts';

export interface FollowerOptions {
  readonly hostname: string;
  readonly records: Pick<Records, 'setWithoutMajority'>;
  readonly shared: () => IngressSettings;
  readonly open: OpenProvider;
  readonly hasDuty: () => boolean;
  /** Default: `serving` for all names. */
  readonly stanceOf?: (name: string) => Stance;
  readonly log: (line: string) => void;
  readonly nowMs?: () => number;
}

export interface DnsFollower {
  /** Takes the result of a survey, and the routers that gossip has lost. */
  see(routers: readonly RouterView[], lost: readonly string[], others?: OtherSites): void;
  /** The addresses in all names that no router of this cluster has. Null: none has been read yet. */
  otherAddresses(): readonly string[] | null;
  status(): DnsStatus;
  stop(): void;
}

export function dnsFollower(options: FollowerOptions): DnsFollower {
  const { shared, records, log, nowMs = Date.now, stanceOf = () => 'serving' } = options;
  const opened = new WeakMap<Provider, Zones>();
  let state = initialState;
  let isStopped = false;
  const env = (): Env => ({ nowMs: nowMs(), shared: shared(), hasDuty: !isStopped && options.hasDuty(), stanceOf });
  const current = (): State => withSettings(state, shared());

  function dispatch(event: Event): void {
    const next = step(state, event, env());
    state = next.state;
    for (const effect of next.effects) {
      if (effect.kind === 'log') log(`DNS: ${effect.line}`);
      // A provider that hangs must not delay the names of another one.
      else
        perform(effect)
          .then(dispatch)
          .catch((error) => dispatch({ kind: 'failed', id: effect.entry.id, problem: errorText(error) }));
    }
  }

  async function perform(request: Request): Promise<Event> {
    const { id, name, provider } = request.entry;
    if (request.kind === 'store') {
      await records.setWithoutMajority(request.records);
      return { kind: 'stored', id };
    }
    const zones = opened.get(provider) ?? (await options.open(provider));
    opened.set(provider, zones);
    if (request.change !== null) await zones.write(name, request.change);
    return { kind: 'listed', id, records: await zones.read(name) };
  }

  const loop = repeater(
    async () => {
      if (current().names.length === 0) return null;
      try {
        const changes = ownerChanges(current(), env());
        if (changes.length > 0) await records.setWithoutMajority(Object.fromEntries(changes));
      } finally {
        // A full disk must not keep a lost router in DNS.
        dispatch({ kind: 'tick' });
      }
      return null;
    },
    (problem) => log(`DNS: ${problem}`),
  );

  return {
    see(routers, lost, others = noOtherSites) {
      dispatch({ kind: 'survey', routers, lost, others });
      loop.wake();
    },
    otherAddresses: () => otherAddresses(current(), shared()),
    status: () => ({ hostname: options.hostname, ...statusOf(current(), env()) }),
    stop() {
      isStopped = true;
      loop.stop();
    },
  };
}
