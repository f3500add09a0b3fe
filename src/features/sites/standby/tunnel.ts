// Carries the requests for the copies of volumes between a holder and a receiver in two sites. Both leaders pass them
// on, so the hosts need no address of each other, and each site checks which volumes they concern.

import type { AppState } from '../../../apps/model/state.ts';
import { chunkBytes, paths, requestMs } from '../../../apps/storage/replication/wire.ts';
import { errorText } from '../../../base/error-text.ts';
import { isObject, type Json } from '../../../base/json.ts';
import { ownEntry } from '../../../base/own-entry.ts';
import { tryParse } from '../../../base/schema.ts';
import type { PeerRelay } from '../../../http/peers/peer-http.ts';
import { problem, type Reply } from '../../../http/route.ts';
import type { Source } from './fetcher.ts';
import { type SiteProtocol, volumeOffer } from './messages.ts';

type Call = SiteProtocol['volume'][0];
type Answer = SiteProtocol['volume'][1];

export interface TunnelOptions {
  readonly site: Source;
  readonly http: PeerRelay;
  /** These throw unless the app has this role here, and a pair with that site which both accept. */
  readonly activeApp: (name: string) => AppState;
  readonly standbyApp: (name: string) => AppState;
  /** Throws if the host is lost. */
  readonly addrOf: (hostname: string) => string;
  /** Whether the active site has stopped an app, and waits for its last transfer. */
  readonly isUrgent: (app: string) => boolean;
}

/** A holder repeats its offer every few seconds. */
const offerMs = 60_000;
/** A chunk should take about this long, so that reports and offers do not wait behind it on a slow link. */
const chunkMs = 1_000;
const minChunkBytes = 32 * 1024;

export class VolumeTunnel {
  readonly #options: TunnelOptions;
  /** By ticket. The other site can read only what a holder has offered to it. */
  readonly #offered = new Map<string, { readonly app: string; readonly host: string; readonly atMs: number }>();
  #chunkBytes = 4 * minChunkBytes;

  constructor(options: TunnelOptions) {
    this.#options = options;
  }

  /** Passes on the request of a host of this site. */
  async send({ call, body }: Call): Promise<Reply<never>> {
    const { site, activeApp, isUrgent } = this.#options;
    try {
      if (call === 'offer') {
        const { ticket, app, volume } = offerIn(body);
        const nowMs = performance.now();
        for (const [each, { atMs }] of this.#offered) if (nowMs - atMs > offerMs) this.#offered.delete(each);
        this.#offered.set(ticket, { app, host: activeApp(app).volumes[volume] ?? '', atMs: nowMs });
      }
      const [app = ''] = isObject(body) ? String(body.volume).split('/') : [];
      const fetch = (): Promise<Answer> => this.#chunk(body);
      const { status, data } = await (call !== 'chunk'
        ? site.call('volume', { call, body })
        : isUrgent(app)
          ? fetch()
          : site.paced(fetch));
      return {
        status,
        text: data,
        contentType: call === 'chunk' && status === 200 ? 'application/octet-stream' : 'application/json',
      };
    } catch (error) {
      return problem(502, errorText(error));
    }
  }

  /** Answers the other site. */
  async receive({ call, body }: Call): Promise<Answer> {
    const { http, addrOf } = this.#options;
    const addr = addrOf(call === 'offer' ? this.#receiverOf(body) : this.#holderOf(body));
    const { status, bytes } = await http.relay(
      addr,
      { method: 'POST', path: paths[call], body, range: null },
      requestMs,
      4 * chunkBytes,
    );
    return { status, data: bytes };
  }

  async #chunk(body: Json): Promise<Answer> {
    const [startMs, max] = [performance.now(), this.#chunkBytes];
    const answer = await this.#options.site.call('volume', {
      call: 'chunk',
      body: { ...(isObject(body) && body), max },
    });
    const tookMs = performance.now() - startMs;
    if (tookMs > 2 * chunkMs) this.#chunkBytes = Math.max(minChunkBytes, max / 2);
    else if (tookMs < chunkMs && answer.data.length > max) this.#chunkBytes = Math.min(chunkBytes, max * 2);
    return answer;
  }

  #receiverOf(body: Json): string {
    const { app, volumes } = offerIn(body);
    const paired = this.#options.standbyApp(app).standby?.volumes ?? {};
    const [host, ...others] = new Set(volumes.map((name) => ownEntry(paired, name)?.host));
    if (host === undefined || others.length > 0) throw new Error('the standby has not chosen a host for these volumes');
    return host;
  }

  #holderOf(body: Json): string {
    const offer = isObject(body) ? this.#offered.get(String(body.ticket)) : undefined;
    if (offer === undefined) throw new Error('the offer has ended');
    this.#options.activeApp(offer.app);
    return offer.host;
  }
}

function offerIn(body: Json): { ticket: string; app: string; volume: string; volumes: readonly string[] } {
  const { ticket, volumes: titles = [] } = tryParse(volumeOffer, body) ?? {};
  const [app = ''] = titles[0]?.split('/') ?? [];
  if (ticket === undefined || titles.length === 0 || !titles.every((title) => title.startsWith(`${app}/`)))
    throw new Error('an offer has a ticket and the volumes of one app');
  const volumes = titles.map((title) => title.slice(app.length + 1));
  return { ticket, app, volume: volumes[0] ?? '', volumes };
}
