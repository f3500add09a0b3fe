import type { TLSSocket } from 'node:tls';
import { joinAddr } from '../../base/address.ts';
import { type ClusterImage, type ImageView, isPending, type ShareView } from '../api.ts';
import { Channel, type Handlers } from '../channel.ts';
import { bitsWhere } from '../image/bits.ts';
import { shareOf } from '../image/path.ts';
import {
  type Admission,
  type ImageRef,
  type MoverProtocol,
  type MoverSettings,
  mostNetworkBytes,
  type Nothing,
  noCounts,
  type Peer,
  type PeerProtocol,
  type Report,
  type SourceProtocol,
  type Submission,
  type Summary,
  type UploadProtocol,
} from '../protocols.ts';
import { readTicket, type Ticket } from '../trust/ticket.ts';
import { Catalogs } from './catalogs.ts';
import { Fetches } from './fetches.ts';
import { Inventory, shortDigest, type Unstored } from './inventory.ts';
import { Peers } from './peers.ts';
import { PlacerLink } from './placer-link.ts';
import { Port } from './port.ts';
import { copiesIn, readReport, viewOfTicket } from './reports.ts';
import { pacer, Supply } from './supply.ts';

const reportLimits = { timeoutMs: 3_000 };
const noAnswer = 'no answer';

/** Connects the parts of the mover: it moves tickets and pieces between uploaders, peers and the placer. */
export class Mover {
  readonly #settings: MoverSettings;
  readonly #publish: (summary: Summary) => void;
  readonly #counts = noCounts();
  readonly #uploaders = new Map<
    string,
    { readonly ticket: Ticket; readonly channel: Channel<SourceProtocol, UploadProtocol> }
  >();
  readonly #placer: PlacerLink;
  readonly #peers: Peers;
  readonly #inventory: Inventory;
  readonly #catalogs: Catalogs;
  readonly #supply: Supply;
  readonly #fetches: Fetches;
  readonly #port: Port;
  readonly #pace: ReturnType<typeof pacer> | undefined;
  #connections = 0;
  #ticking: NodeJS.Timeout | undefined;
  #publishing: NodeJS.Timeout | undefined;

  constructor(settings: MoverSettings, publish: (summary: Summary) => void) {
    this.#settings = settings;
    this.#publish = publish;
    this.#pace = settings.upRate === null ? undefined : pacer(settings.upRate, () => performance.now());
    this.#placer = new PlacerLink(settings);
    this.#peers = new Peers(settings.keys[0]);
    this.#inventory = new Inventory(this.#placer, () => {
      this.#fetches.update(this.#inventory.images);
      this.#supply.restock();
      this.#catalogs.compare();
      this.#changed();
    });
    this.#catalogs = new Catalogs(this.#peers, this.#inventory, () => this.#changed());
    this.#supply = new Supply(
      this.#placer,
      (image) => (this.#isComplete(image) ? () => true : (this.#fetches.of(image)?.holdings() ?? null)),
      this.#counts,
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
      onPieces: () => this.#supply.restock(),
      onEnd: () => this.#inventory.refresh(),
    });
    this.#port = new Port(
      settings,
      (socket, ticket) => void (ticket === null ? this.#servePeer(socket) : this.#serveUploader(socket, ticket)),
      () => this.#changed(),
    );
  }

  readonly handlers: Handlers<MoverProtocol> = {
    peers: ({ peers }) => {
      this.#peers.all = peers;
      this.#catalogs.compare();
      this.#changed();
      return {};
    },
    grants: ({ grants }) => {
      this.#placer.grants = grants;
      return this.#inventory.refresh().then(() => ({}));
    },
    submit: (submission) => this.#submit(submission),
    image: async ({ path }) => {
      const ticket =
        this.#inventory.ticketsOf(path).at(-1) ??
        [...this.#inventory.unstored.values()].findLast((each) => each.ticket.path === path)?.ticket;
      return { image: ticket === undefined ? null : await this.#gather(ticket) };
    },
    clean: (request) => this.#placer.call('clean', request),
    stop: () => this.#placer.stop().then(() => ({})),
  };

  /** No timer runs while nothing is transferred. */
  #changed(): void {
    this.#publishing ??= setTimeout(() => {
      this.#publishing = undefined;
      this.#publish(this.#summary());
    }, 20);
    if (this.#fetches.running.size + this.#connections === 0) return;
    this.#ticking ??= setTimeout(() => {
      this.#ticking = undefined;
      for (const fetch of this.#fetches.running.values()) fetch.tick();
      this.#fetches.update(this.#inventory.images);
      this.#changed();
    }, 1_000);
  }

  #isComplete({ path, id }: ImageRef): boolean {
    const image = this.#inventory.images.get(path);
    return image !== undefined && image.id === id && image.isComplete;
  }

  async #servePeer(socket: TLSSocket): Promise<void> {
    const inventory = this.#inventory;
    const handlers: Handlers<PeerProtocol> = {
      ...this.#supply.handlers(),
      catalog: () => inventory.catalog ?? Promise.reject(new Error('this node is starting')),
      tickets: ({ share }) => ({
        tickets: inventory.shares.find(({ name }) => name === share)?.images.flatMap(({ tickets }) => tickets) ?? [],
      }),
      report: (request) => {
        const ticket = readTicket(request.ticket);
        if (ticket === null) throw new Error('the ticket is malformed');
        return this.#report(ticket);
      },
    };
    this.#connections += 1;
    this.#changed();
    await new Channel<Nothing, PeerProtocol>(socket, handlers, { mostBytes: 256 * 1024, pace: this.#pace }).closed;
    this.#connections -= 1;
  }

  /** An uploader can only ask for the progress of its own ticket. It cannot read any content. */
  async #serveUploader(socket: TLSSocket, ticket: Ticket): Promise<void> {
    const name = `uploader ${joinAddr(socket.remoteAddress ?? '', socket.remotePort ?? 0)}`;
    const channel = new Channel<SourceProtocol, UploadProtocol>(
      socket,
      { progress: () => this.#gather(ticket) },
      { mostBytes: mostNetworkBytes, stallMs: 20_000 },
    );
    this.#uploaders.set(name, { ticket, channel });
    this.#fetches.update(this.#inventory.images);
    this.#fetches.of(ticket)?.onUploader();
    await channel.closed;
    this.#uploaders.delete(name);
  }

  async #submit(submission: Submission): Promise<Admission> {
    const ticket = readTicket(submission.ticket);
    if (ticket === null) return { kind: 'refused', error: 'the ticket is malformed or has no ssh-ed25519 signature' };
    const verdict = await this.#placer.call('admit', {
      ticket: ticket.signed,
      as: submission.as,
      grants: this.#placer.grants,
    });
    if (verdict.kind === 'refused' && verdict.isUnfinished !== true) return verdict;
    await this.#inventory.refresh();
    if (verdict.kind === 'accepted')
      return { ...verdict, port: this.#settings.port, secret: this.#port.invite(ticket) };
    return { ...verdict, isUnfinished: await this.#isUnfinished(ticket.path) };
  }

  /** Whether all nodes confirm that they have never placed anything at this path. */
  async #isUnfinished(path: string): Promise<boolean> {
    const [ticket] = this.#inventory.ticketsOf(path).slice(-1);
    const catalogs = [this.#inventory.catalog, ...this.#peers.all.map(({ addr }) => this.#catalogs.of(addr))];
    if (ticket === undefined || catalogs.some((catalog) => catalog?.ready.includes(path) !== false)) return false;
    const { nodes } = await this.#gather(ticket);
    return nodes.every(
      ({ state, reason }) =>
        (isPending(state) || state === 'refused') && state !== 'placing' && !reason?.startsWith(noAnswer),
    );
  }

  #unstoredView({ ticket, refusal, since }: Unstored): ImageView {
    return viewOfTicket(ticket, refusal === null ? 'wanted' : 'refused', refusal ?? this.#inventory.problem, since);
  }

  #report(ticket: Ticket): Report {
    this.#inventory.learn([ticket]);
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

  async #reportOf({ addr }: Peer, ticket: Ticket): Promise<Report> {
    try {
      return readReport(
        await this.#peers.at(addr, 'questions').call('report', { ticket: ticket.signed }, reportLimits),
        ticket.path,
      );
    } catch (error) {
      const lacksShare = this.#catalogs.of(addr)?.shares.every(([name]) => name !== shareOf(ticket.path));
      return {
        image: lacksShare
          ? null
          : viewOfTicket(ticket, 'wanted', `${noAnswer} from ${addr}: ${(error as Error).message}`, ticket.time),
        pieces: '',
      };
    }
  }

  /** Asks all nodes. This also tells them about a new ticket, sooner than gossip does. */
  async #gather(ticket: Ticket): Promise<ClusterImage> {
    const others = await Promise.all(
      this.#peers.all.map(async (peer) => ({ ...peer, ...(await this.#reportOf(peer, ticket)) })),
    );
    const trusted = others.filter(({ addr }) => this.#peers.isTrusted(addr));
    const own = { host: this.#settings.hostname, ...this.#report(ticket) };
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
      nodes: nodes.sort((a, b) => a.host.localeCompare(b.host, 'en', { numeric: true })),
      safe,
    };
  }

  #summary(): Summary {
    const { shares, catalog, problem, unstored } = this.#inventory;
    const refused = [...unstored.values()]
      .filter(({ refusal }) => refusal !== null)
      .map((each) => this.#unstoredView(each));
    const catalogs = [
      [this.#settings.hostname, catalog] as const,
      ...this.#peers.all.map(({ host, addr }) => [host, this.#catalogs.of(addr)] as const),
    ];
    return {
      digest: catalog === null ? null : shortDigest(catalog),
      shares: shares.map(
        (share): ShareView => ({
          ...share,
          images: [
            ...share.images.map((image) => this.#fetches.view(image)),
            ...refused.filter(({ path }) => shareOf(path) === share.name),
          ].sort((a, b) => b.time - a.time),
        }),
      ),
      problems: [...(problem === null ? [] : [problem]), ...this.#port.problems.values()],
      transfers: [...this.#fetches.running.values()].map((fetch) => fetch.view()),
      offenders: this.#peers.offenders(),
      ready: Object.fromEntries(catalogs.flatMap(([host, each]) => (each ? [[host, each.ready]] : []))),
      counts: this.#counts,
    };
  }
}
