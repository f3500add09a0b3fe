// The part of state-schema.ts about the pairs of sites.

import type { Branch, Lineage } from '../../src/apps/model/lineage.ts';
import type { Mark } from '../../src/apps/model/mark.ts';
import type {
  BaseSnapshot,
  EndedPair,
  LeftVolume,
  PairedVolume,
  SeenProgress,
  SiteRouters,
  StandbyState,
  SwitchState,
} from '../../src/apps/model/standby.ts';
import type { Fork, Gap, MissedCopy } from '../../src/apps/model/volume-state.ts';
import { reason } from './cause-schema.ts';
import { list, number, oneOf, optional, record, table, text } from './strict-schema.ts';

const identity = { id: text, generation: number };
const fork = { snapshot: text, at: number, up_to: optional(number) };
const gap = optional(record<Gap>({ ...fork, until: number, generation: optional(number) }));

export const forkRecord = record<Fork>(fork);

export const formerHosts = {
  formers: optional(table(oneOf('move', 'diverged', 'replayed'))),
  forks: optional(table(forkRecord)),
  missed_copies: optional(
    table(
      record<MissedCopy>({
        ...{ ...fork, until: number, generation: number },
        lineage: optional(record<Lineage>({ number, branches: list(record<Branch>({ id: text, from: number })) })),
      }),
    ),
  ),
};

const bases = table(record<BaseSnapshot>({ ...identity, snapshot: text, up_to: number, at: number }));

export const endedPair = record<EndedPair>({ pair: text, epoch: number, bases });

export const standby = record<StandbyState>({
  site: text,
  pair: text,
  role: oneOf('active', 'standby'),
  epoch: number,
  since: number,
  cause: optional(oneOf('switch', 'return', 'takeover')),
  handed: optional(oneOf('switch', 'return')),
  mark: optional(record<Mark>({ serial: number, since: number })),
  next_turn: optional(number),
  leader: optional(text),
  bases,
  volumes: table(
    record<PairedVolume>({
      ...identity,
      host: optional(text),
      group: optional(text),
      current: optional(oneOf(true)),
      gap,
    }),
  ),
  routers: optional(
    record<SiteRouters>({ addresses: list(text), http: number, https: number, domain: optional(text) }),
  ),
  switching: optional(
    record<SwitchState>({
      token: text,
      by: text,
      phase: oneOf('copy', 'stop', 'back'),
      entered: number,
      mark: record<Mark>({ serial: number, since: number }),
      hindered: optional(number),
    }),
  ),
  stayed: optional(record<NonNullable<StandbyState['stayed']>>({ text, cause: reason, at: number })),
  obstacle: optional(text),
  offered: optional(number),
  lacks: optional(number),
  left: optional(table(record<LeftVolume>({ id: text, ...formerHosts, gap, unused: optional(text) }))),
  ended: optional(oneOf(true)),
  backup: optional(text),
  restored: optional(table(number)),
  recovered: optional(oneOf(true)),
  reset: optional(oneOf(true)),
  ahead: optional(oneOf(true)),
  unheard: optional(oneOf(true)),
  resumed: optional(number),
  settled: optional(number),
  settling: optional(
    record<NonNullable<StandbyState['settling']>>({
      revision: number,
      mark: record<Mark>({ serial: number, since: number }),
    }),
  ),
  seen: optional(record<SeenProgress>({ resumed: number, settled: number, secrets: number })),
  stems: optional(table(text)),
});
