// Asks all routers how they are.

import type { Readiness } from '../../../apps/router/readiness.ts';
import { askPeer } from '../../../http/peers/ask-peer.ts';
import type { PeerClient } from '../../../http/peers/peer-http.ts';
import type { VrrpCount, VrrpProbe } from '../../../lithos/floating/api.ts';
import { askHost } from '../../../verwalter/ask-hosts.ts';
import type { Peers } from '../../../verwalter/ports.ts';
import type { DnsStatus } from '../api.ts';
import { ingressContract as contract } from '../contract.ts';
import type { AddressTrial, RouterReport } from '../messages.ts';
import type { Observed, RouterHost } from '../routers.ts';
import type { AskProbe } from '../vrrp-paths.ts';
import { probeMs, trialMs, tryAddress } from './report.ts';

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

async function reportOf(options: SurveyOptions, id: string): Promise<RouterReport | null> {
  const { value } = await askHost(
    options.peers,
    { id },
    {
      own: options.ownReport,
      other: ({ addr }) =>
        askPeer(options.http, contract, 'GET /v1/peer/ingress', { addr, timeoutMs: reportMs, maxBytes }),
    },
  );
  return value ?? null;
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
export async function trialOn(options: SurveyOptions, host: RouterHost, ip: string): Promise<AddressTrial | null> {
  const request = { body: { ip }, timeoutMs: trialMs + reportMs, maxBytes, isOnce: true } as const;
  const { value } = await askHost(options.peers, host, {
    own: async () => ({ trial: await tryAddress(ip) }),
    other: ({ addr }) => askPeer(options.http, contract, 'POST /v1/peer/ingress-trial', { addr, ...request }),
  });
  return value?.trial ?? null;
}

export function probeAsker(options: SurveyOptions): AskProbe {
  return async (host, probe) => {
    const request = { body: probe, timeoutMs: trialMs, maxBytes, isOnce: true } as const;
    const { value } = await askHost(options.peers, host, {
      own: () => options.ownProbe(probe),
      other: ({ addr }) => askPeer(options.http, contract, 'POST /v1/peer/ingress-vrrp', { addr, ...request }),
    });
    return value?.received ?? null;
  };
}
