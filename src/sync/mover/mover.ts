import type { TLSSocket } from 'node:tls';
import { joinAddr } from '../../base/address.ts';
import { type ClusterImage, type ImageView, isPending, type ShareView } from '../api.ts';
import { Channel, type Handlers } from '../channel.ts';
import { bitsWhere } from '../image/bits.ts';
import { shareOf } from '../image/path.ts';
import { peerMessages, uploadMessages } from '../messages.ts';
import {
  type Admission,
  type ImageRef,
  type Inquiry,
  type MoverProtocol,
  type MoverSettings,
  maxNetworkBytes,
  type Nothing,
  noCounts,
  type Peer,
  type PeerProtocol,
  type Report,
  type SourceProtocol,
  type Summary,
  type SyncRefusal,
  type UploadProtocol,
  type Verification,
  type Verified,
} from '../protocols.ts';
import { readTicket, type Ticket } from '../trust/ticket.ts';
import { catalogReply, placedIn } from './catalog.ts';
import { Catalogs } from './catalogs.ts';
import { Choice } from './choice.ts';
import { Fetches } from './fetches.ts';
import { forwardUpload } from './forward.ts';
import { Inventory, type Unstored } from './inventory.ts';
import { Peers } from './peers.ts';
import { PlacerLink } from './placer-link.ts';
import { Port } from './port.ts';
import { copiesIn, limitedReport, viewOfTicket } from './reports.ts';
import { Summaries } from './summaries.ts';
import { pacer, Supply } from './supply.ts';
import { Waiters } from './waiters.ts';

const answerMs = 3_000;
const maxReportWaitMs = 1_000;
/** In a larger cluster, the transfer takes longer than the start of a placer. */
const maxWoken = 8;
const query: Inquiry = { waitMs: 0, isQuery: true };

/** Connects the parts of the mover: it moves tickets and pieces between uploaders, peers and the placer. */
export class Mover {
  readonly #settings: MoverSettings;
  readonly #summaries: Summaries;
  readonly #reports = new Waiters();
  readonly #counts = noCounts();
  readonly #uploaders = new Map<
    string,
    { readonly ticket: Ticket; readonly channel: Channel<SourceProtocol, UploadProtocol> }
  >();
  readonly #placer: PlacerLink;
  readonly #peers: Peers;
  readonly #inventory: Inventory;
  readonly #catalogs: Catalogs;
  readonly #choice: Choice;
  readonly #supply: Supply;
  readonly #fetches: Fetches;
  readonly #port: Port;
  readonly #pace: ReturnType<typeof pacer> | undefined;
  #connections = 0;
  #ticking: NodeJS.Timeout | undefined;
  #announced: string | null = null;

  constructor(settings: MoverSettings, publish: (changes: Partial<Summary>) => void) {
    this.#settings = settings;
    this.#summaries = new Summaries(
      {
        digest: () => this.#inventory.digest,
        shares: () => this.#shareViews(),
        problems: () => [this.#inventory.problem ?? [], ...this.#port.problems.values()].flat(),
        transfers: () => [...this.#fetches.running.values()].map((fetch) => fetch.view()),
        offenders: () => this.#peers.offenders(),
        ready: () => this.#ready(),
        counts: () => this.#counts,
      },
      publish,
    );
    this.#pace = settings.upRate === null ? undefined : pacer(settings.upRate, () => performance.now());
    this.#placer = new PlacerLink(settings);
    this.#peers = new Peers(settings.keys[0]);
    this.#inventory = new Inventory(this.#placer, () => this.#update());
    this.#choice = new Choice(settings.hostname, (addr) => this.#catalogs.of(addr));
    this.#catalogs = new Catalogs(this.#peers, this.#inventory, () => {
      this.#summaries.touch('ready');
      this.#resume((path) => this.#fetches.isWithdrawn(path) && this.#catalogs.isPlacedAtPeer(path));
    });
    this.#supply = new Supply(
      this.#placer,
      (image) => (this.#isComplete(image) ? () => true : (this.#fetches.of(image)?.holdings() ?? null)),
      this.#counts,
      () => void this.#inventory.refresh('quick'),
    );
    this.#fetches = new Fetches({
      placer: this.#placer,
      peers: this.#peers,
      counts: this.#counts,
      uploaders: ({ path, id }) =>
        new Map(
          [...this.#uploaders].flatMap(([name, { ticket, channel }]) =>
            ticket.path === path && ticket.id === id ? [[name, channel]] : [],
          ),
        ),
      expectsUploader: (image) => this.#port.hasInvited(image),
      sources: ({ path }) => this.#choice.sources(path, this.#peers.trusted()).map(({ addr }) => addr),
      choice: this.#choice,
      isPlacedAtPeer: (path) => this.#catalogs.isPlacedAtPeer(path),
      onPieces: () => this.#supply.restock(),
      onEnd: () => this.#inventory.refresh('quick'),
      onFailure: () => this.#inventory.refresh(),
    });
    this.#port = new Port(
      settings,
      (socket, ticket) => void (ticket === null ? this.#servePeer(socket) : this.#serveUploader(socket, ticket)),
      () => this.#summaries.touch('problems'),
    );
  }

  readonly handlers: Handlers<MoverProtocol> = {
    peers: ({ peers }) => {
      const hasNewPeer = peers.some(({ addr }) => !this.#peers.all.some((known) => known.addr === addr));
      this.#peers.all = peers;
      // It may have the missing pieces of an interrupted upload.
      if (hasNewPeer) this.#resume(() => true);
      this.#catalogs.compare();
      return {};
    },
    grants: ({ grants }) => {
      this.#placer.grants = grants;
      return this.#inventory.refresh().then(() => ({}));
    },
    select: ({ selection }) => {
      const isAsBefore = selection === null && this.#choice.selection === null;
      this.#choice.selection = selection;
      this.#inventory.separate(selection?.share ?? null);
      if (!isAsBefore) this.#update();
      return {};
    },
    wake: () => {
      for (const { addr } of this.#peers.all.slice(0, maxWoken)) this.#tell(addr, 'wake', {});
      return this.#wake();
    },
    tickets: ({ share }) => ({ tickets: this.#inventory.signedTickets(share) }),
    submit: (submission) => this.#submit(submission),
    image: async ({ path }) => {
      const ticket =
        this.#inventory.ticketsOf(path).at(-1) ??
        [...this.#inventory.unstored.values()].findLast((each) => each.ticket.path === path)?.ticket;
      return { image: ticket === undefined ? null : await this.#gather(ticket, query) };
    },
    clean: (request) => this.#placer.call('clean', request),
    verify: (request) => this.#verify(request),
    index: (image) => this.#placer.call('index', image),
    piece: (piece) => this.#supply.read(piece),
    stop: () => this.#placer.stop().then(() => ({})),
  };

  async #verify(request: Verification): Promise<Verified> {
    const verified = await this.#placer.call('verify', request);
    if (verified.damage !== null) await this.#inventory.refresh('quick');
    // The open request keeps the placer alive. If it fails, the next verification begins again.
    else if (!verified.isComplete) this.#verify({ path: request.path, depth: 'changed' }).catch(() => {});
    return verified;
  }

  #update(): void {
    this.#fetches.update(this.#inventory.images);
    this.#supply.restock();
    this.#announce();
    this.#reports.check();
    this.#catalogs.compare();
    this.#summaries.touch('digest', 'shares', 'problems', 'transfers', 'offenders', 'counts');
    this.#keepTicking();
  }

  /** Continues the withdrawn fetches of these paths, and keeps the running ones from being withdrawn. */
  #resume(isMeant: (path: string) => boolean): void {
    const resumed = [...this.#inventory.images.keys()].filter((path) => isMeant(path) && this.#fetches.expect(path));
    if (resumed.length === 0) return;
    this.#fetches.update(this.#inventory.images);
    this.#summaries.touch('shares', 'transfers');
    this.#keepTicking();
  }

  #wake(): Nothing {
    void this.#inventory.refresh('quick');
    return {};
  }

  /** These messages only save time, so a failure does not matter. */
  #tell<M extends 'wake' | 'announce'>(addr: string, method: M, request: PeerProtocol[M][0]): void {
    this.#peers
      .at(addr, 'questions')
      .call(method, request)
      .catch(() => {});
  }

  /** The scheduler may be waiting for an image. */
  #announce(): void {
    const { digest } = this.#inventory;
    const leader = this.#peers.all.find(({ isLeader }) => isLeader);
    if (digest !== null && digest !== this.#announced && leader !== undefined)
      this.#tell(leader.addr, 'announce', { host: this.#settings.hostname, digest });
    this.#announced = digest;
  }

  /** No timer runs while nothing is transferred. */
  #keepTicking(): void {
    if (this.#fetches.running.size + this.#connections === 0) return;
    this.#ticking ??= setTimeout(() => {
      this.#ticking = undefined;
      if (this.#fetches.running.size > 0) {
        for (const fetch of this.#fetches.running.values()) fetch.tick();
        this.#fetches.update(this.#inventory.images);
        this.#summaries.touch('shares', 'transfers');
      }
      this.#summaries.touch('offenders', 'counts');
      this.#keepTicking();
    }, 1_000);
  }

  #isComplete({ path, id }: ImageRef): boolean {
    const image = this.#inventory.images.get(path);
    return image !== undefined && image.id === id && image.isComplete;
  }

  async #servePeer(socket: TLSSocket): Promise<void> {
    const inventory = this.#inventory;
    const supply = this.#supply.handlers();
    const handlers: Handlers<PeerProtocol> = {
      ...supply,
      index: async (image, sent) => {
        if (this.#port.hasInvited(image) && !this.#fetches.isDeclined(image.path)) await this.#supply.awaitIndex(image);
        return supply.index(image, sent);
      },
      wake: () => this.#wake(),
      announce: ({ host, digest }) => {
        this.#catalogs.announced(host, digest);
        return {};
      },
      catalog: ({ known }) => {
        if (inventory.catalog === null) throw new Error('this host is starting');
        return catalogReply(inventory.catalog, inventory.digest ?? '', known);
      },
      invite: (request) => this.#invite(readTicket(request.ticket)),
      tickets: ({ share }) => ({ tickets: inventory.signedTickets(share) }),
      report: (request) => {
        const ticket = readTicket(request.ticket);
        if (ticket === null) throw new Error('the ticket is malformed');
        return this.#report(ticket, { waitMs: Math.min(maxReportWaitMs, request.waitMs), isQuery: request.isQuery });
      },
    };
    this.#connections += 1;
    this.#keepTicking();
    const options = { messages: peerMessages, maxBytes: 256 * 1024, pace: this.#pace };
    await new Channel<Nothing, PeerProtocol>(socket, handlers, options).closed;
    this.#connections -= 1;
  }

  async #invite(ticket: Ticket | null): Promise<{ readonly secret: string }> {
    if (ticket === null) throw new Error('the ticket is malformed');
    this.#inventory.learn([ticket]);
    await this.#inventory.refresh('quick');
    const image = this.#inventory.images.get(ticket.path);
    const { freeBytes, keepFreeBytes = 0 } =
      this.#inventory.shares.find(({ name }) => name === shareOf(ticket.path)) ?? {};
    const hasRoom = image?.state === 'wanted' && (freeBytes ?? 0) - keepFreeBytes >= ticket.bytes;
    // A node that declines the image would forward the upload again.
    if (!this.#isComplete(ticket) && (image?.id !== ticket.id || !hasRoom || this.#fetches.isDeclined(ticket.path)))
      throw new Error('this host does not take the image');
    return { secret: this.#port.invite(ticket) };
  }

  /** An uploader can only ask for the progress of its own ticket. It cannot read any content. */
  async #serveUploader(socket: TLSSocket, ticket: Ticket): Promise<void> {
    const isForOthers = ticket.mode !== 'remove' && this.#fetches.isDeclined(ticket.path);
    const candidates = isForOthers ? this.#choice.sources(ticket.path, this.#peers.trusted()) : [];
    if (isForOthers && (await forwardUpload(socket, ticket, candidates, this.#peers))) return;
    const name = `uploader ${joinAddr(socket.remoteAddress ?? '', socket.remotePort ?? 0)}`;
    let firstMs: number | null = null;
    const progress = (): Promise<ClusterImage> => {
      // The first reports decide which pieces the uploader must send, so they do not wait.
      const waitMs = firstMs === null ? 0 : Math.min(maxReportWaitMs, 200 + (performance.now() - firstMs) / 10);
      firstMs ??= performance.now();
      return this.#gather(ticket, { waitMs, isQuery: false });
    };
    const channel = new Channel<SourceProtocol, UploadProtocol>(
      socket,
      { progress },
      { messages: uploadMessages, maxBytes: maxNetworkBytes, stallMs: 20_000 },
    );
    this.#uploaders.set(name, { ticket, channel });
    this.#fetches.update(this.#inventory.images);
    this.#fetches.of(ticket)?.onUploader();
    await channel.closed;
    this.#uploaders.delete(name);
  }

  async #submit(submission: MoverProtocol['submit'][0]): Promise<Admission> {
    const ticket = readTicket(submission.ticket);
    if (ticket === null)
      return { kind: 'refused', error: 'the ticket is malformed or has no signature of a supported key' };
    const verdict = await this.#placer.call('admit', {
      ticket: ticket.signed,
      as: submission.as,
      grants: this.#placer.grants,
    });
    if (verdict.kind === 'refused' && verdict.isUnfinished !== true) return verdict;
    await this.#inventory.refresh(verdict.kind === 'accepted' ? 'quick' : 'full');
    if (verdict.kind === 'accepted')
      return { ...verdict, port: this.#settings.port, secret: this.#port.invite(ticket) };
    return this.#judgeTakeover(verdict, ticket.path, submission.absent);
  }

  /** A name may be taken over only if every node of the cluster confirms that it has placed nothing there. */
  async #judgeTakeover({ kind, error }: SyncRefusal, path: string, absent: readonly string[]): Promise<SyncRefusal> {
    const ticket = this.#inventory.ticketsOf(path).at(-1);
    if (ticket === undefined || !this.#isVacant(path)) return { kind, error };
    const reports = await this.#reportsOfPeers(ticket, query);
    if (!this.#isVacant(path) || reports.some(({ isVacant }) => isVacant === false)) return { kind, error };
    const silent = [...reports.filter(({ isVacant }) => isVacant === undefined).map(({ host }) => host), ...absent];
    if (silent.length === 0) return { kind, error, isUnfinished: true };
    const doubt = `No reachable host has placed it, but there is no answer from ${silent.join(', ')}`;
    return { kind, error: `${error}. ${doubt}. To give it up: stellwerk sync remove ${path}` };
  }

  #isVacant(path: string): boolean {
    const { catalog, problem, shares, images } = this.#inventory;
    const isUnusable = shares.some(({ name, directory }) => name === shareOf(path) && directory === null);
    if (catalog === null || problem !== null || isUnusable) return false;
    const image = images.get(path);
    if (this.#fetches.isLeftOut(path)) return true;
    return (
      image === undefined || (!image.isPlaced && !['placing', 'removed'].includes(this.#fetches.view(image).state))
    );
  }

  #unstoredView({ ticket, refusal, since }: Unstored): ImageView {
    return viewOfTicket(ticket, refusal === null ? 'wanted' : 'refused', refusal ?? this.#inventory.problem, since);
  }

  async #report(ticket: Ticket, { waitMs, isQuery }: Inquiry): Promise<Report> {
    if (!isQuery) this.#resume((path) => path === ticket.path);
    this.#inventory.learn([ticket]);
    await this.#reports.until(() => !isPending(this.#stateOf(ticket).image?.state ?? 'removed'), waitMs);
    return { ...this.#stateOf(ticket), isVacant: this.#isVacant(ticket.path) };
  }

  #stateOf(ticket: Ticket): Report {
    const unstored = this.#inventory.unstoredAs(ticket);
    if (unstored !== undefined) return { image: this.#unstoredView(unstored), pieces: '' };
    const image = this.#inventory.images.get(ticket.path);
    const pieces = this.#isComplete(ticket) || this.#fetches.of(ticket)?.pieces();
    return {
      image: image === undefined ? null : this.#fetches.view(image),
      pieces: pieces === true || (pieces?.toString('base64') ?? ''),
      count: this.#fetches.of(ticket)?.pieceCount ?? 0,
    };
  }

  #reportsOfPeers(ticket: Ticket, inquiry: Inquiry): Promise<readonly (Peer & Report)[]> {
    return Promise.all(
      this.#peers.all.map(async (peer) => ({ ...peer, ...(await this.#reportOf(peer, ticket, inquiry)) })),
    );
  }

  async #reportOf({ addr }: Peer, ticket: Ticket, inquiry: Inquiry): Promise<Report> {
    try {
      return limitedReport(
        await this.#peers
          .at(addr, 'questions')
          .call('report', { ticket: ticket.signed, ...inquiry }, { timeoutMs: inquiry.waitMs + answerMs }),
        ticket.path,
      );
    } catch (error) {
      const lacksShare = this.#catalogs.of(addr)?.shares.every(([name]) => name !== shareOf(ticket.path));
      return {
        image: lacksShare
          ? null
          : viewOfTicket(ticket, 'wanted', `no answer from ${addr}: ${(error as Error).message}`, ticket.time),
        pieces: '',
      };
    }
  }

  /** Asks all nodes. This also tells them about a new ticket, sooner than gossip does. */
  async #gather(ticket: Ticket, inquiry: Inquiry): Promise<ClusterImage> {
    const [others] = await Promise.all([this.#reportsOfPeers(ticket, inquiry), this.#report(ticket, inquiry)]);
    const trusted = others.filter(({ addr }) => this.#peers.isTrusted(addr));
    const own = { host: this.#settings.hostname, ...this.#stateOf(ticket) };
    const nodes = [own, ...others].flatMap(({ host, image }) => (image === null ? [] : [{ host, ...image }]));
    const fetch = this.#fetches.of(ticket);
    const count = own.count || Math.max(0, ...trusted.map((report) => report.count ?? 0));
    const [atPeers, atAll] = [copiesIn(trusted), copiesIn([own, ...trusted])];
    // Before this node has the index, it can only be sure that no peer has all pieces.
    if (count > 0 || atPeers(0) === 0) fetch?.setElsewhere(bitsWhere(count, (piece) => atPeers(piece) > 0));
    const safe = Array.from({ length: Math.max(1, count) }).every(
      (_, piece) => atAll(piece) >= Math.min(2, nodes.length),
    );
    return {
      path: ticket.path,
      ticket: ticket.signed,
      nodes: nodes.sort((a, b) => (sortKey(a.host) < sortKey(b.host) ? -1 : 1)),
      safe,
    };
  }

  #shareViews(): readonly ShareView[] {
    const { shares, unstored } = this.#inventory;
    const refused = [...unstored.values()]
      .filter(({ refusal }) => refusal !== null)
      .map((each) => this.#unstoredView(each));
    return shares.map((share) => {
      const images = [
        ...share.images.map((image) => this.#fetches.view(image)),
        ...refused.filter(({ path }) => shareOf(path) === share.name),
      ].sort((a, b) => b.time - a.time);
      const largestBytes = images.reduce(
        (max, { state, bytes }) => (state === 'ready' ? Math.max(max, bytes) : max),
        0,
      );
      return { ...share, largestBytes, images };
    });
  }

  #ready(): Summary['ready'] {
    const { catalog: own } = this.#inventory;
    const ofPeers = this.#peers.all.flatMap(({ host, addr }) => {
      const catalog = this.#catalogs.of(addr);
      return catalog === undefined ? [] : [[host, this.#choice.listed(catalog)] as const];
    });
    return Object.fromEntries(own === null ? ofPeers : [[this.#settings.hostname, placedIn(own)], ...ofPeers]);
  }
}

/** Puts node2 before node10. A collator would load its tables during the first upload. */
function sortKey(host: string): string {
  return host.replace(/\d+/g, (digits) => digits.padStart(10, '0'));
}
