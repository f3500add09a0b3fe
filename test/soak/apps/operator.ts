// The person who runs commands in the soak, and who knows which hosts are broken on purpose.

import { join } from 'node:path';
import { ungrouped } from '../../../src/agent/problems/causes.ts';
import type { ProcessView } from '../../../src/apps/model/api.ts';
import type { AppHost } from '../../support/cluster/app-host.ts';
import type { DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import type { Ended } from '../../support/running.ts';
import { picked, type Step } from './draw.ts';
import type { StatusOutput } from './judge.ts';
import { app, type Shape, volume, writeManifest } from './project.ts';

export class Operator {
  readonly cluster: DeployCluster;
  readonly folder: string;
  readonly switchedOff = new Set<AppHost>();
  readonly isolated = new Set<AppHost>();
  /** Releases that leave the database's volume unused. A plain rollback avoids them. */
  readonly withoutVolume = new Set<number>();
  /** While a fault is injected, a command may fail. */
  isDisturbed = false;
  readonly #note: (event: object) => void;
  #counter = 0;
  #turn = 0;

  constructor(cluster: DeployCluster, note: (event: object) => void) {
    this.cluster = cluster;
    this.folder = join(cluster.home, app);
    this.#note = note;
  }

  /** For versions, names and values that must differ from all earlier ones. */
  nextNumber(): number {
    return ++this.#counter;
  }

  reachable(): readonly AppHost[] {
    return this.cluster.hosts.filter((host) => !this.switchedOff.has(host) && !this.isolated.has(host));
  }

  /** The reachable agents take turns, because each must give the same answers. */
  #nextAgent(): readonly string[] {
    const addresses = this.reachable().flatMap(({ hasAgent, addr }) => (hasAgent ? [addr] : []));
    return [addresses[this.#turn++ % addresses.length] ?? this.cluster.entry.addr];
  }

  /** Runs `stellwerk` in the project folder. */
  async attempt(words: readonly string[], input = ''): Promise<Ended> {
    const ended = await this.cluster.run(words, { cwd: this.folder, to: this.#nextAgent(), input });
    this.#note({ command: words.join(' '), code: ended.code, output: ended.output });
    return ended;
  }

  /** Throws if the command fails without a fault. */
  async run(words: readonly string[], input = ''): Promise<Ended> {
    const ended = await this.attempt(words, input);
    if (ended.code === 0 || this.isDisturbed) return ended;
    throw new Error(`stellwerk ${words.join(' ')} ended with ${ended.code}:\n${ended.output}`);
  }

  /** Null: no agent has answered. */
  async status(): Promise<StatusOutput | null> {
    const { stdout } = await this.cluster.run(['status', '--all', '--json'], { to: this.#nextAgent() });
    return stdout === '' ? null : (JSON.parse(stdout) as StatusOutput);
  }

  /** Deploys the serving shape with these changes. */
  async deploy(changes: Partial<Shape>): Promise<Ended> {
    writeManifest(this.folder, { ...(await this.shape()), ...changes });
    return this.run(['deploy']);
  }

  /** Derived from the cluster, because a fault leaves open whether a release has been taken back. */
  async shape(): Promise<Shape> {
    const { processes } = await this.cluster.app(app);
    const database = (await this.database()).name === 'db' ? 'db' : 'pg';
    return { version: this.nextNumber(), database, hasSpare: processes.length > 2, volume };
  }

  /** The process with the volume. */
  async database(): Promise<ProcessView> {
    const { processes } = await this.cluster.app(app);
    const found = processes.find(({ volumes }) => volumes.some(({ name }) => name === volume));
    if (found === undefined) throw new Error(`no process has the volume ${volume}`);
    return found;
  }

  async databaseHost(): Promise<AppHost> {
    return this.cluster.host((await this.database()).volumes[0]?.host ?? '');
  }

  async targetOf({ target, pick }: Step): Promise<AppHost> {
    if (target === 'leader') return this.cluster.leader();
    const home = await this.databaseHost();
    const others = this.cluster.hosts.filter((host) => host !== home);
    return (target === 'other' && picked(others, pick)) || home;
  }

  /** Waits until `status` lists a problem of this kind. */
  async awaitProblem(kind: string): Promise<void> {
    const look = async () => ungrouped((await this.status())?.problems ?? []).some((problem) => problem.kind === kind);
    await this.cluster.until(`the problem ${kind}`, look, { intervalMs: 1_000 });
  }
}
