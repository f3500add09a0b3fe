// All work of the leader for the pairs with one other site.
import type { Duplex } from 'node:stream';
import pLimit from 'p-limit';
import { sandboxOf } from '../../../apps/model/names.ts';
import { isAhead, type SiteRouters, targetOf } from '../../../apps/model/standby.ts';
import type { AppState, AppsState } from '../../../apps/model/state.ts';
import type { HostNotes } from '../../../apps/storage/model/host-notes.ts';
import type { PeerRelay } from '../../../http/peers/peer-http.ts';
import { Conversation } from './conversation.ts';
import { certificateStamp, credentialsDigest } from './credentials.ts';
import type { Knowledge } from './facts.ts';
import { Fetcher, type FetcherSources, type Source } from './fetcher.ts';
import { type PairFigures, type SiteReport, toldText } from './messages.ts';
import type { Partner } from './records.ts';
import { isServing, ownReport, type PairedApp, pairsOf, refusalsOf, type Viewpoint } from './report.ts';
import { RouterWatch } from './routers.ts';
import { type SupplySources, supplyHandlers } from './supply.ts';
import { VolumeTunnel } from './tunnel.ts';

export interface PartnershipOptions extends FetcherSources, SupplySources {
  readonly site: string;
  readonly here: () => string;
  /** Undefined: no administrator has accepted the site, but an app still has a pair with it. */
  readonly partner: () => Partner | undefined;
  /** Null until this leader has run a round. */
  readonly state: () => AppsState | null;
  /** As in `Viewpoint`. */
  readonly isRecovering: () => boolean;
  readonly secretsVersion: (app: string) => number;
  readonly roles: () => readonly string[];
  readonly notes: () => ReadonlyMap<string, HostNotes>;
  readonly imageBytes: (app: AppState) => number;
  readonly ownRouters: () => SiteRouters | undefined;
  /** Whether the link hears the site. */
  readonly isLinked: () => boolean;
  readonly dial: () => Promise<Duplex | null>;
  readonly encrypted: PeerRelay;
  readonly addrOf: (hostname: string) => string;
  readonly log: (line: string) => void;
}

/** The link calls a site silent after this time. A new leader cannot know more before it has listened as long. */
const listenMs = 15_000;
/** After a boot, the programs with volumes wait at most this long for the word of the standby. */
const askMs = 30_000;

export class Partnership {
  readonly #options: PartnershipOptions;
  readonly #sinceMs = performance.now();
  readonly #fetchers = new Map<string, Fetcher>();
  readonly #routers: RouterWatch;
  readonly #source: Source;
  readonly conversation: Conversation;
  readonly tunnel: VolumeTunnel;

  constructor(options: PartnershipOptions) {
    const { site, onChange } = options;
    this.#options = options;
    const inTurn = pLimit(1);
    this.#source = {
      call: (method, request) => this.conversation.call(method, request),
      paced: (request) => {
        const limits = [options.partner()?.mbit, this.conversation.told?.mbit].filter((each) => each !== undefined);
        if (limits.length === 0) return request();
        return inTurn(async () => {
          const count = await this.conversation.turn(Math.min(...limits));
          const reply = await request();
          count(reply.data.length);
          return reply;
        });
      },
    };
    const activeApp = (name: string): AppState => this.#accepted(name, 'active');
    this.tunnel = new VolumeTunnel({
      ...{ site: this.#source, http: options.encrypted, addrOf: options.addrOf, activeApp },
      standbyApp: (name) => this.#accepted(name, 'standby'),
      isUrgent: (app) => this.conversation.told?.figures[app]?.isUrgent === true,
    });
    this.#routers = new RouterWatch(onChange);
    this.conversation = new Conversation({
      ...options,
      report: (told) => this.#report(told),
      handlers: { ...supplyHandlers(options, activeApp), volume: (request) => this.tunnel.receive(request) },
      log: (line) => options.log(`the site ${site}: ${line}`),
    });
  }

  /** Call it after each change, and every few seconds. */
  follow(): void {
    const { state, site, ownRouters } = this.#options;
    const { told, isCurrent } = this.conversation;
    const pairs = pairsOf(state(), site);
    const refusals = this.#refusals();
    const wanted = pairs.filter(
      ({ name, standby }) =>
        standby.role === 'standby' &&
        !standby.handed &&
        !Object.hasOwn(refusals, name) &&
        !isAhead(standby, told?.apps[name]),
    );
    for (const [name, fetcher] of this.#fetchers) {
      if (wanted.some((app) => app.name === name)) continue;
      fetcher.stop();
      this.#fetchers.delete(name);
    }
    for (const app of isCurrent ? wanted : []) {
      const theirs = told?.apps[app.name];
      if (theirs?.role !== 'active' || theirs.pair !== app.standby.pair || theirs.recovered) continue;
      const fetcher = this.#fetchers.get(app.name) ?? new Fetcher(this.#options, this.#source);
      this.#fetchers.set(app.name, fetcher);
      fetcher.want({
        app,
        origins: [theirs.release, theirs.previous].flatMap(
          (number) => theirs.releases.find((each) => each.number === number)?.origin ?? [],
        ),
        digest: told?.figures[app.name]?.credentials,
        stamp: certificateStamp(this.#options, app.name),
      });
    }
    this.#routers.follow({
      told: pairs.length > 0 && isCurrent ? told?.routers : undefined,
      reached: pairs.find(({ standby }) => standby.routers)?.standby.routers,
      own: [...(ownRouters()?.addresses ?? []), ...Object.values(state()?.hosts ?? {}).map(({ address }) => address)],
      isSilent: !isCurrent && pairs.some(({ standby }) => standby.role === 'standby'),
    });
    this.conversation.wake();
  }

  knowledge(): Knowledge {
    const { told, isCurrent } = this.conversation;
    const listenedMs = performance.now() - this.#sinceMs;
    return {
      ...{ told, isCurrent, silence: this.#silence(), hasWaited: listenedMs >= askMs },
      here: this.#options.here(),
      answers: isCurrent || listenedMs < listenMs || this.#options.isLinked() || this.#routers.mayAnswer,
      refusals: this.#refusals(),
      figures: this.#figures(),
      files: Object.fromEntries([...this.#fetchers].map(([app, { files }]) => [app, files])),
      routers: this.#routers.reached,
    };
  }

  stop(): void {
    this.conversation.stop();
    for (const fetcher of this.#fetchers.values()) fetcher.stop();
  }

  #viewpoint(told: SiteReport | null): Viewpoint | null {
    const { state, here, site, partner, roles } = this.#options;
    const [current, limits] = [state(), partner()];
    return current && limits ? { state: current, here: here(), site, limits, roles: roles(), told } : null;
  }

  #refusals(): Knowledge['refusals'] {
    const viewpoint = this.#viewpoint(this.conversation.told);
    return viewpoint === null ? {} : refusalsOf(viewpoint);
  }

  #report(told: SiteReport | null): SiteReport {
    const viewpoint = this.#viewpoint(told);
    if (viewpoint === null) throw new Error(`the leader of ${this.#options.here()} has no schedule yet`);
    const { isRecovering, secretsVersion } = this.#options;
    const own = ownReport({ ...viewpoint, isRecovering: isRecovering(), secretsVersion });
    return { ...own, figures: this.#figures(), routers: this.#options.ownRouters() };
  }

  #figures(): Knowledge['figures'] {
    const entries = pairsOf(this.#options.state(), this.#options.site).map((app) => {
      const { stored, failure } = this.#fetchers.get(app.name) ?? {};
      const credentials = stored?.stamp === certificateStamp(this.#options, app.name) ? stored.digest : undefined;
      return [app.name, app.standby.role === 'active' ? this.#activeFigures(app) : { credentials, failure }];
    });
    return Object.fromEntries(entries);
  }

  #activeFigures(app: PairedApp): PairFigures {
    const { notes, imageBytes, site } = this.#options;
    const held = Object.entries(app.volumes).map(([name, host]) => {
      const { copying, volumes } = notes().get(host) ?? {};
      const {
        upTo = null,
        problem = null,
        bytes = 0,
        receiver,
      } = copying?.[`${app.name}/${name}`]?.sent[targetOf(site)] ?? {};
      return {
        name,
        size: volumes?.[sandboxOf(app.name)]?.[name] ?? 0,
        copy: { upTo, bytes, receiver, problem: problem && toldText(problem) },
      };
    });
    return {
      bytes: Math.round(held.reduce((sum, { size }) => sum + size, imageBytes(app))),
      copies: Object.fromEntries(held.map(({ name, copy }) => [name, copy])),
      credentials: credentialsDigest(this.#options, app.name),
      ...(app.standby.switching?.phase === 'stop' && { isUrgent: true }),
      ...(isServing(app) && { isServing: true }),
    };
  }

  #accepted(name: string, role: 'active' | 'standby'): AppState {
    const { state, site, here } = this.#options;
    const app = pairsOf(state(), site).find((each) => each.name === name && each.standby.role === role);
    const refusals = this.#refusals();
    if (Object.hasOwn(refusals, name)) throw new Error(refusals[name]);
    if (app === undefined)
      throw new Error(`${here()} is not the ${role === 'active' ? 'active site' : role} of that app`);
    if (role === 'active' && (app.standby.recovered || this.#options.isRecovering()))
      throw new Error(`${here()} has only a backup of that app`);
    return app;
  }

  #silence(): string {
    const { site, here, partner, isLinked } = this.#options;
    const { failure } = this.conversation;
    if (partner() === undefined)
      return `This site does not accept ${site}. To change that: stellwerk sites accept ${site}`;
    if (failure === null && performance.now() - this.#sinceMs < listenMs)
      return `The site ${site} has not connected yet.`;
    if (failure?.isRefused || (failure === null && isLinked()))
      return `The site ${site} ${failure ? 'has refused' : 'is linked, but has not connected with'} the key of the pair. Both need the same key. Print it in one site with --print-key, and enter it in the other with --ask-key. Here: stellwerk sites accept ${site}. There: stellwerk sites accept ${here()}`;
    return `The site ${site} does not answer${failure === null ? '' : ` (${failure.text})`}.`;
  }
}
