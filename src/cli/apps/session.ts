import type { Command } from 'commander';
import { attempt, UsageError } from '../../client/connection.ts';
import { plainText } from '../cluster/status-text.ts';
import { duration } from '../duration-option.ts';
import { type Cluster, type ClusterOptions, connectCluster, withCluster } from './connection.ts';
import { allApps } from './requests.ts';

export interface AppOptions extends ClusterOptions {
  readonly json: boolean;
}

export interface WaitOptions extends AppOptions {
  /** ms */
  readonly deadline: number;
}

/** What a command works with. */
export interface Session {
  readonly cluster: Cluster;
  /** The app of the project folder, if it is deployed. */
  ownApp(): Promise<string | null>;
  /** The given name, or that of the project folder. Throws a UsageError if there is neither. */
  appOr(named: string | undefined): Promise<string>;
  /** Prints the lines. With --json, prints the facts instead, and the lines as their `text`. */
  print(facts: object, ...lines: readonly string[]): void;
}

export function withAppOptions(command: Command): Command {
  return withCluster(command).option('--json', 'print one JSON object per line', false);
}

export function withWaiting(command: Command): Command {
  return withAppOptions(
    command.option('--deadline <duration>', 'how long to wait for the scheduler (default: "5 min")', duration, 300_000),
  );
}

/** Runs a command with a connection, and sets the exit code. */
export function onCluster(
  name: string,
  options: AppOptions,
  run: (session: Session) => Promise<number>,
): Promise<void> {
  return attempt(name, () => inSession(options, run));
}

export async function inSession(
  options: Partial<AppOptions>,
  run: (session: Session) => Promise<number>,
): Promise<number> {
  const cluster = await connectCluster(options, options.to === undefined ? ((await project())?.cluster ?? []) : []);
  try {
    return await run({
      cluster,
      async ownApp() {
        const apps = await allApps(cluster);
        const name = apps.length === 0 ? null : (await project())?.name;
        return apps.find((app) => app.name === name)?.name ?? null;
      },
      async appOr(named) {
        const name = named ?? (await project())?.name;
        if (name === undefined) throw new UsageError('the name is missing; give it, or run this in a project folder');
        return name;
      },
      print(facts, ...lines) {
        process.stdout.write(
          options.json ? `${JSON.stringify({ ...facts, text: lines.join('\n') })}\n` : plainText(lines),
        );
      },
    });
  } finally {
    cluster.close();
  }
}

/** Read only if needed, so that a broken manifest does not block a command that names cluster and app. */
async function project(): Promise<{ readonly name: string; readonly cluster: readonly string[] } | null> {
  const { projectIn } = await import('../../apps/project/locate.ts');
  try {
    return projectIn(process.cwd());
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}
