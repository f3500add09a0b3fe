// The routers of the other site: which ones visitors can be forwarded to, and whether any still serves.
import { BlockList, isIP, isIPv6 } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import type { HostSettings } from '../../../apps/model/host-settings.ts';
import type { SiteRouters } from '../../../apps/model/standby.ts';
import type { AppsState } from '../../../apps/model/state.ts';
import { readinessAt } from '../../../apps/router/readiness.ts';
import type { IngressSettings } from '../../ingress/settings.ts';

const maxAddresses = 8;
const probeMs = 2_000;
const pausesMs = { silent: 2_000, unreached: 30_000 } as const;

/** For each router, the addresses that visitors use, if they are known. */
export function ownRouters(
  state: AppsState | null,
  { given, owned }: Pick<IngressSettings, 'given' | 'owned'>,
  settings: HostSettings | null,
): SiteRouters | undefined {
  const routers = Object.entries(state?.hosts ?? {}).filter(([, { router }]) => router !== undefined);
  const addresses = routers.flatMap(([name, { id = '', address }]) => {
    const listed = [...owned].flatMap(([ip, owner]) => (owner === name ? ip : []));
    return given.get(id) ?? (listed.length > 0 ? listed : address);
  });
  const http = routers[0]?.[1].router;
  if (http === undefined) return undefined;
  const https = settings?.router?.https ?? 443;
  return {
    addresses: addresses.sort().slice(0, maxAddresses),
    http,
    https,
    ...(state?.domain && { domain: state.domain }),
  };
}

export interface RouterNews {
  /** What the other site says now. */
  readonly told: SiteRouters | undefined;
  /** What the schedule has. */
  readonly reached: SiteRouters | undefined;
  readonly own: readonly string[];
  /** A takeover may be near. */
  readonly isSilent: boolean;
}

const familyOf = (ip: string) => (isIPv6(ip) ? 'ipv6' : 'ipv4');

/** A router of this site would answer there, and the other site could then name any port for HTTPS. */
function isLocal(ip: string, own: readonly string[]): boolean {
  const local = new BlockList();
  for (const [net, bits] of [
    ['0.0.0.0', 8],
    ['127.0.0.0', 8],
    ['169.254.0.0', 16],
    ['::', 127],
    ['fe80::', 10],
  ] as const)
    local.addSubnet(net, bits, familyOf(net));
  for (const each of own) if (isIP(each) !== 0) local.addAddress(each, familyOf(each));
  return local.check(ip, familyOf(ip));
}

/** A private address of the other site may belong to any machine here, so an address counts only once a router has answered. */
export class RouterWatch {
  readonly #onChange: () => void;
  #answered: ReadonlySet<string> = new Set();
  #probedMs = Number.NEGATIVE_INFINITY;
  #isProbing = false;
  #told: SiteRouters | undefined;
  reached: SiteRouters | undefined;
  /** False only if none has answered since the site became silent. */
  mayAnswer = true;

  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  follow({ told, reached, own, isSilent }: RouterNews): void {
    if (!isDeepStrictEqual(told, this.#told)) [this.#told, this.#probedMs] = [told, Number.NEGATIVE_INFINITY];
    const wanted = (told?.addresses ?? []).filter((ip) => !isLocal(ip, own)).slice(0, maxAddresses);
    const stored = reached?.http === told?.http ? (reached?.addresses ?? []) : [];
    const isKnown = (ip: string): boolean => this.#answered.has(`${ip} ${told?.http}`) || stored.includes(ip);
    this.reached = told && { ...told, addresses: wanted.filter(isKnown) };
    if (!isSilent) this.mayAnswer = true;
    const due = isSilent ? (reached?.addresses ?? []) : wanted.filter((ip) => !isKnown(ip));
    if (due.length === 0 && !(isSilent && this.mayAnswer)) return;
    // The other site starts nginx when it has its first release.
    const pauseMs = isSilent || this.reached?.addresses.length === 0 ? pausesMs.silent : pausesMs.unreached;
    if (this.#isProbing || performance.now() - this.#probedMs < pauseMs) return;
    this.#isProbing = true;
    void this.#probe(due, (told ?? reached)?.http ?? 80, isSilent);
  }

  async #probe(addresses: readonly string[], port: number, isSilent: boolean): Promise<void> {
    const answers = await Promise.all(addresses.map((ip) => readinessAt(ip, port, probeMs)));
    const answered = addresses.filter((_, index) => answers[index] !== 'down');
    this.#answered = new Set([...this.#answered, ...answered.map((ip) => `${ip} ${port}`)]);
    if (isSilent) this.mayAnswer = answered.length > 0;
    [this.#isProbing, this.#probedMs] = [false, performance.now()];
    this.#onChange();
  }
}
