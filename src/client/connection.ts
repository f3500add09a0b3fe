import type { Command } from 'commander';
import {
  type AgentClient,
  AgentUnreachable,
  agentClient,
  agentUrl,
  type ClientReply,
  errorOf,
  readableTokens,
  secretOf,
  strongestSecret,
} from '../verwalter/commands/client.ts';

/** Exit codes of the commands that ask an agent. */
export const exits = { fine: 0, notFine: 1, usage: 2, unreachable: 3, partly: 4 } as const;

/** The help text for `exits.partly` of a command that changes shared records. */
export const unconfirmedExit = 'the change is stored, but a majority of the hosts has not confirmed it';

export const localAgent = '127.0.0.1:8379';

/** Wrong arguments, or a mistake in stellwerk.yaml. */
export class UsageError extends Error {}

/** The command has changed something, but could not complete. */
export class PartlyDone extends Error {}

export interface ConnectionOptions {
  readonly to: string;
  readonly tokenFile?: string;
  readonly as?: string;
}

/** Options of all commands that operate a cluster through an agent. */
export function withConnection(command: Command): Command {
  return withToken(
    command.option('--to <agent>', 'agent to ask: HOST, HOST:PORT or a URL; any node of the cluster', localAgent),
  );
}

export function withToken(command: Command): Command {
  return command
    .option(
      '--token-file <file>',
      'file with the access token (default: ~/.config/stellwerk/tokens, then /etc/verwalter/tokens)',
    )
    .option('--as <name>', 'name of the token to use, if the file has several');
}

export function connect(options: ConnectionOptions): AgentClient {
  return agentClient(agentUrl(options.to), secretFor(options));
}

/** Returns the secret to send. Null if there is no token file, in which case only anonymous requests work. */
export function secretFor({ tokenFile, as: name }: Partial<ConnectionOptions>): string | null {
  if (tokenFile !== undefined) return secretOf(tokenFile, name);
  const file = readableTokens();
  if (file === null) {
    if (name === undefined) return null;
    throw new Error(`--as ${name}: no file with tokens can be read; name one with --token-file`);
  }
  return name === undefined ? strongestSecret(file) : secretOf(file, name);
}

/** Runs a command and sets the exit code that it returns. Errors become one line on standard error. */
export async function attempt(name: string, run: () => Promise<number>, program = 'stellwerk'): Promise<void> {
  try {
    process.exitCode = await run();
  } catch (error) {
    process.stderr.write(`${program} ${name}: ${(error as Error).message}\n`);
    if (error instanceof UsageError) process.exitCode = exits.usage;
    else if (error instanceof PartlyDone) process.exitCode = exits.partly;
    else process.exitCode = error instanceof AgentUnreachable ? exits.unreachable : exits.notFine;
  }
}

/** The value of a successful reply. Throws the error of any other. */
export function accepted(reply: ClientReply): unknown {
  if (reply.status === 200) return reply.value;
  const isUnconfirmed = (reply.value as { readonly unconfirmed?: unknown } | null)?.unconfirmed === true;
  throw new (isUnconfirmed ? PartlyDone : Error)(errorOf(reply));
}
