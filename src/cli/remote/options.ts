// The options that all remote commands share.
import { type Command, Option } from 'commander';
import type { ClusterOptions } from '../../client/cluster.ts';
import { localAgent } from '../../client/target.ts';
import { duration } from './duration-option.ts';

export interface RemoteOptions extends ClusterOptions {
  readonly json: boolean;
}

export interface WaitOptions extends RemoteOptions {
  /** ms */
  readonly deadline: number;
}

/** Which agent a command uses without --to. See `chooseTargets`. */
export type Preference = 'project' | 'announced-project' | 'this-host';

export function toOption(preference: Preference = 'project', more = ''): Option {
  const first =
    preference === 'this-host'
      ? 'the agent of this host if it has one, cluster of stellwerk.yaml'
      : `cluster of stellwerk.yaml, an agent at ${localAgent}`;
  const forms = 'name of a cluster, or HOST, HOST:PORT or ssh://USER@HOST of any host';
  return new Option('--to <cluster>', `${forms}${more} (default: ${first}, or the current cluster)`);
}

/** --to and the token. Only commands whose output is a raw stream use this without --json. */
export function withCluster(command: Command, preference: Preference = 'project'): Command {
  return withToken(command.addOption(toOption(preference)));
}

export function withToken(command: Command): Command {
  return command
    .option(
      '--token-file <file>',
      'file with the access token (default: ~/.config/stellwerk/tokens, then /etc/verwalter/tokens)',
    )
    .option('--as <name>', 'name of the token to use, if the file has several');
}

export interface RemoteTraits {
  readonly preference?: Preference;
  /** The help text of --json. */
  readonly json?: string;
}

export function withRemoteOptions(
  command: Command,
  { preference, json = 'print one JSON object per line' }: RemoteTraits = {},
): Command {
  return withCluster(command, preference).option('--json', json, false);
}

export function withWaiting(command: Command): Command {
  return withRemoteOptions(
    command.option('--deadline <duration>', 'how long to wait for the scheduler (default: "5 min")', duration, 300_000),
  );
}
