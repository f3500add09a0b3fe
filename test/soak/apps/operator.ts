// The person who runs commands in the soak, and who knows which hosts are broken on purpose.

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { AppView, ProcessView, StorageView } from '../../../src/apps/model/api.ts';
import type { Said } from '../../packages/booted.ts';
import { until } from '../../support/until.ts';
import { type FaultKind, picked, type Step, type Target } from './draw.ts';
import type { WrittenApp } from './history.ts';
import { type App, apps, type DatabaseApp, emptyHistory, type Fault, leasedApp, type Performed } from './history.ts';
import type { SoakHost } from './host.ts';
import { silencing } from './reach.ts';
import { registryUrl, type Shape, volume, writeLedger } from './stack.ts';
import { dataUpToIn, problemsIn, reasonsIn, type StatusOutput } from './status.ts';

export interface Setting {
  readonly hosts: readonly SoakHost[];
  readonly dir: string;
  readonly packageFile: string;
  /** Multiplies the allowed delays. */
  readonly patience: number;
  readonly log: (event: object) => void;
}

/** What the operator does in a step. */
export interface Action extends Partial<Pick<Performed, 'mayStop' | 'mayFail'>> {
  /** May return what it has observed, as a text. */
  readonly run: (operator: Operator, step: Step, host: SoakHost) => Promise<unknown>;
}

export class Operator {
  readonly hosts: readonly SoakHost[];
  readonly setting: Setting;
  readonly patience: number;
  readonly projects: string;
  readonly history = emptyHistory();
  readonly startMs = Date.now();
  /** Releases that leave the database's volume unused. A plain rollback avoids them. */
  readonly withoutVolume = new Set<number>();
  /** The hosts that a fault of this step strikes. Commands run on others. */
  doomed: readonly SoakHost[] = [];
  /** The only host of the second site, once it runs the paired app. */
  remote: SoakHost | null = null;
  /** While a fault is injected, a command may fail. */
  isDisturbed = false;
  /** The step must lose nothing, whatever a command reports. */
  isLossless = false;
  #counter = 0;
  #turn = 0;
  readonly #failovers = new Set<number>();

  constructor(setting: Setting) {
    this.setting = setting;
    this.hosts = setting.hosts;
    this.patience = setting.patience;
    this.projects = join(setting.dir, 'projects');
  }

  nowMs(): number {
    return Date.now() - this.startMs;
  }

  note(event: object): void {
    this.setting.log({ time: new Date().toISOString().slice(11, 23), atMs: this.nowMs(), ...event });
  }

  /** For versions, names and values that must differ from all earlier ones. */
  nextNumber(): number {
    return ++this.#counter;
  }

  /** Returns a function that ends the fault in the history. */
  begin(kind: FaultKind, host: SoakHost, peer = host): () => void {
    const fault: Fault = { kind, host: host.label, peer: peer.label, fromMs: this.nowMs(), toMs: Infinity };
    this.history.faults.push(fault);
    this.note({ fault: kind, host: host.label, peer: peer.label });
    return () => {
      fault.toMs = Math.min(fault.toMs, this.nowMs());
      this.note({ mended: kind, host: host.label });
    };
  }

  /** Those that last. */
  faults(host?: SoakHost): readonly Fault[] {
    return this.history.faults.filter((fault) => fault.toMs === Infinity && fault.host === (host?.label ?? fault.host));
  }

  isReachable(host: SoakHost): boolean {
    return (
      host.machine !== null && !this.faults(host).some(({ kind }) => kind === 'pulled cable' || kind === 'power cut')
    );
  }

  /** The hosts whose agents must answer. */
  usable(): readonly SoakHost[] {
    const all = this.hosts.filter(
      (host) => this.isReachable(host) && !this.faults(host).some(({ kind }) => silencing.includes(kind)),
    );
    const safe = all.filter((host) => !this.doomed.includes(host));
    return safe.length > 0 ? safe : all;
  }

  /** They take turns, because each must give the same answers. */
  nextHost(): SoakHost {
    const hosts = this.usable();
    const host = hosts[this.#turn++ % hosts.length];
    if (host === undefined) throw new Error('no host has an agent');
    return host;
  }

  host(name: string | null | undefined): SoakHost {
    const host = this.hosts.find((each) => each.name === name);
    if (host === undefined) throw new Error(`there is no host ${name}`);
    return host;
  }

  /** Runs a command as root on a host. A loss that `move` reports goes into the history. */
  async shell(command: string, host = this.nextHost(), input = ''): Promise<Said> {
    const said = await host.run(command, input);
    this.note({ command, host: host.label, ...said });
    const [app, upToMs] = [/\bmove (ledger|notes)\//.exec(command)?.[1], dataUpToIn(said.output)];
    if (upToMs !== null && (app === 'ledger' || app === 'notes')) this.#reportLoss(app, upToMs, Date.now());
    return said;
  }

  #reportLoss(app: DatabaseApp, fromMs: number, toMs: number): void {
    if (!this.isLossless) this.history.losses.push({ app, fromMs: fromMs - this.startMs, toMs: toMs - this.startMs });
  }

  attempt(line: string, input = ''): Promise<Said> {
    return this.shell(`stellwerk ${line}`, this.nextHost(), input);
  }

  #checked(line: string, { code, output }: Said): string {
    if (code === 0 || this.isDisturbed) return output;
    throw new Error(`stellwerk ${line} ended with ${code}:\n${output}`);
  }

  /** Returns the output. Throws if the command fails without a fault. */
  async run(line: string, input = ''): Promise<string> {
    return this.#checked(line, await this.attempt(line, input));
  }

  /** The same in a project folder. It prefers the first host, which then has the images in its cache. */
  async runIn(project: string, line: string, host = this.usable()[0] ?? this.nextHost()): Promise<string> {
    rmSync(host.path('srv', project), { recursive: true, force: true });
    host.on.copyIn(join(this.projects, project), `/srv/${project}`);
    const command = `cd /srv/${project} && STELLWERK_REGISTRY_MIRRORS=${registryUrl} stellwerk ${line}`;
    return this.#checked(line, await this.shell(command, host));
  }

  /** Also notes the answer in the history. Throws if there is none. */
  async status(): Promise<StatusOutput> {
    const host = this.nextHost();
    const { output } = await host.run('stellwerk status --all --json 2> /tmp/status-error || cat /tmp/status-error');
    if (!output.startsWith('{')) throw new Error(`status on ${host.name}: ${output}`);
    const status = JSON.parse(output.split('\n')[0] ?? '') as StatusOutput;
    const reasons = Object.fromEntries(apps.map((app) => [app, reasonsIn(status, app, volume)]));
    const erring = problemsIn(status).flatMap(({ kind, app }) => (kind === 'app-errors' && app) || []);
    this.history.statuses.push({ atMs: this.nowMs(), reasons, erring });
    this.note({ status: [...new Set(Object.values(reasons).flat())], host: host.label, leader: status.leader });
    const failover = status.apps.find(({ name }) => name === leasedApp)?.storage?.[0]?.recovered;
    if (failover && !this.#failovers.has(failover.at)) {
      this.#failovers.add(failover.at);
      this.#reportLoss(leasedApp, failover.upTo, failover.at);
    }
    return status;
  }

  /** An error of the probe means "not yet". */
  until<T>(what: string, probe: () => T | Promise<T>, limitMs = 120_000): ReturnType<typeof until<T>> {
    return until(probe, { what, limitMs: limitMs * this.patience, intervalMs: 1_000, spares: true, retryErrors: true });
  }

  /** Repeats `status` if an agent is too busy for it. */
  answer(): Promise<StatusOutput> {
    return this.until('an answer of status', () => this.status(), 30_000);
  }

  app(name: App): Promise<AppView> {
    return this.until(
      `the app ${name}`,
      async () => (await this.status()).apps.find((each) => each.name === name),
      30_000,
    );
  }

  /** Deploys the serving shape of the ledger with these changes. */
  async deploy(changes: Partial<Shape>, options = ''): Promise<string> {
    writeLedger(this.projects, { ...(await this.shape()), ...changes });
    return this.runIn('ledger', `deploy ${options}`.trim());
  }

  /** Derived from the cluster, because a fault leaves open whether a release has been taken back. */
  async shape(): Promise<Shape> {
    const { processes } = await this.app('ledger');
    const database = withVolume(processes).name === 'db' ? 'db' : 'pg';
    return { version: this.nextNumber(), database, hasSpare: processes.length > 2, volume };
  }

  /** The process with the volume, its host, and the copies. `subject` is `APP/PROCESS`. */
  async database(
    app: DatabaseApp = 'ledger',
  ): Promise<{ name: string; subject: string; home: SoakHost } & Pick<StorageView, 'copies'>> {
    const { processes, storage = [] } = await this.app(app);
    const [{ name }, stored] = [withVolume(processes), storage.find((each) => each.name === volume)];
    return { name, subject: `${app}/${name}`, home: this.host(stored?.host), copies: stored?.copies ?? [] };
  }

  leader(): Promise<SoakHost> {
    return this.until('a leader', async () => this.host((await this.status()).leader));
  }

  other(host: SoakHost, pick: number): SoakHost {
    return (
      picked(
        this.hosts.filter((each) => each !== host),
        pick,
      ) ?? host
    );
  }

  async hostOf(target: Target, pick: number): Promise<SoakHost> {
    if (target === 'leader') return this.leader();
    const { home } = await this.database();
    return target === 'other' ? this.other(home, pick) : home;
  }

  /** Waits for an acknowledged write that is sent from now on, and returns its number. */
  async nextWrite(app: WrittenApp): Promise<number | null> {
    const nowMs = this.nowMs();
    const { id } = await this.until(`a write to ${app}`, () =>
      this.history.requests.find((each) => each.app === app && each.sentAtMs >= nowMs && each.failure === null),
    );
    return id;
  }

  /** Waits until `status` lists a problem of this kind. */
  async awaitProblem(kind: string): Promise<void> {
    await this.until(`the problem ${kind}`, async () =>
      problemsIn(await this.status()).some((each) => each.kind === kind),
    );
  }
}

function withVolume(processes: readonly ProcessView[]): ProcessView {
  const found = processes.find(({ volumes }) => volumes.some(({ name }) => name === volume));
  if (found === undefined) throw new Error(`no process has the volume ${volume}`);
  return found;
}
