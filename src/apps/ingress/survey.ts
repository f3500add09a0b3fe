// Asks all routers how they are.

import type { PeerClient } from '../../http/peers/peer-http.ts';
import type { VrrpCount, VrrpProbe } from '../../lithos/floating/api.ts';
import type { Peers } from '../../verwalter/ports.ts';
import type { Readiness } from '../router/readiness.ts';
import type { DnsStatus } from './api.ts';
import {
  type AddressTrial,
  probeMs,
  type RouterReport,
  reportPath,
  trialMs,
  trialPath,
  tryAddress,
  vrrpPath,
} from './report.ts';
import type { Observed, RouterHost } from './routers.ts';
import type { AskProbe } from './vrrp-paths.ts';

export interface SurveyOptions {
  readonly peers: Pick<Peers, 'self' | 'members' | 'leadership'>;
  readonly http: Pick<PeerClient, 'getJson' | 'postOnce'>;
  /** For a router whose agent does not answer. */
  readonly askRouter: (host: RouterHost) => Promise<Readiness>;
  readonly ownReport: () => Promise<RouterReport>;
  readonly ownProbe: (probe: VrrpProbe) => Promise<VrrpCount>;
}

/** An agent that answers later is busy, and its router is asked instead. */
const reportMs = probeMs + 500;
const maxBytes = 256 * 1024;

function addrOf({ peers }: SurveyOptions, id: string): string | undefined {
  return peers.members().find((member) => member.id === id && member.liveness !== 'dead')?.addr;
}

async function reportOf(options: SurveyOptions, id: string): Promise<RouterReport | null> {
  if (id === options.peers.self.id) return options.ownReport();
  const addr = addrOf(options, id);
  if (addr === undefined) return null;
  return options.http.getJson(addr, reportPath, reportMs, maxBytes).catch(() => null) as Promise<RouterReport | null>;
}

/** A router serves without its agent. The agent comes first, because a firewall may admit only a CDN to the router. */
export function survey(options: SurveyOptions, hosts: readonly RouterHost[]): Promise<readonly Observed[]> {
  return Promise.all(
    hosts.map(async (host) => {
      const report = await reportOf(options, host.id);
      return { ...host, report, readiness: report?.readiness ?? (await options.askRouter(host)) };
    }),
  );
}

/** The leader may have no router. */
export async function dnsStatusOf(options: SurveyOptions, observed: readonly Observed[]): Promise<DnsStatus | null> {
  const leadership = options.peers.leadership();
  const id = leadership.role === 'follower' ? leadership.leaderId : options.peers.self.id;
  const others = observed.some((each) => each.id === id) ? [] : [await reportOf(options, id)];
  return [...observed.map(({ report }) => report), ...others].find((report) => report?.dns)?.dns ?? null;
}

/** Null: the host has not answered. */
export async function trialOn(options: SurveyOptions, { id }: RouterHost, ip: string): Promise<AddressTrial | null> {
  if (id === options.peers.self.id) return tryAddress(ip);
  const addr = addrOf(options, id);
  if (addr === undefined) return null;
  const answer = await options.http.postOnce(addr, trialPath, { ip }, trialMs + reportMs, maxBytes).catch(() => null);
  return (answer as { readonly trial: AddressTrial } | null)?.trial ?? null;
}

export function probeAsker(options: SurveyOptions): AskProbe {
  async function ask(id: string, probe: VrrpProbe): Promise<unknown> {
    if (id === options.peers.self.id) return options.ownProbe(probe);
    const addr = addrOf(options, id);
    return addr === undefined ? null : options.http.postOnce(addr, vrrpPath, { ...probe }, trialMs, maxBytes);
  }
  return async ({ id }, probe) => ((await ask(id, probe).catch(() => null)) as VrrpCount | null)?.received ?? null;
}
