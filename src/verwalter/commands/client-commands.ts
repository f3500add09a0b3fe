import { readFileSync } from 'node:fs';
import { type Command, InvalidArgumentError } from 'commander';
import type { AgentClient } from './client.ts';

/** Exit codes of the commands that query an agent: 0 success, 1 failure, 2 usage error, 3 agent unreachable. */
const exits = { fine: 0, notFine: 1, usage: 2, unreachable: 3 } as const;

interface TokenOptions {
  readonly tokenFile?: string;
  readonly as?: string;
}

interface ClientOptions extends TokenOptions {
  readonly url: string;
}

const byDefault = 'http://127.0.0.1:8379';
const graceMs = 10_000;

export function addClientCommands(command: Command): void {
  const withAgent = (name: string, description: string): Command =>
    command
      .command(name)
      .description(description)
      .option(
        '--token-file <file>',
        'file with the access token, in the format of the token file of the agent (default on this host: ~/.config/stellwerk/tokens, then /etc/verwalter/tokens)',
      )
      .option('--as <name>', 'name of the token to use, if the file has several');
  const url = ['--url <url>', 'URL of the agent', byDefault] as const;

  withAgent('status', 'print the status of a node; exit status 1 if it has errors or no confirmed schedule')
    .option(...url)
    .option('--json', 'print the reply of GET /v1/status', false)
    .action((options: ClientOptions & { readonly json: boolean }) =>
      attempt(async () => {
        const { errorOf } = await import('./client.ts');
        const { statusText } = await import('./status-text.ts');
        const client = await clientOf(options.url, options);
        const reply = await client.get('/v1/status');
        if (reply.status !== 200) return complain(errorOf(reply));
        // Older agents do not have this path.
        const listed = await client.get('/v1/problems');
        const problems = listed.status === 200 ? (listed.value as { readonly problems: never }).problems : [];
        const { text, fine } = statusText(reply.value as never, Date.now(), problems);
        process.stdout.write(options.json ? `${JSON.stringify(reply.value, null, 2)}\n` : text);
        return fine ? exits.fine : exits.notFine;
      }),
    );

  withAgent('action', 'send an action to the scheduler, such as {"button": {"role": "web", "action": "restart"}}')
    .argument('<json>', 'the action as JSON; - reads standard input')
    .option(...url)
    .option('--wait', 'wait for the answer of the scheduler, and print it', false)
    .option('--deadline <seconds>', 'remove the action if the scheduler has not processed it by then', seconds, 60)
    .option('--key <key>', 'idempotency key: actions with the same key are processed only once')
    .action((json: string, options: ActionOptions) => attempt(() => sendAction(json, options)));

  withAgent(
    'pull',
    'download the schedule, the runtime metadata and the last input of the scheduler, for local development',
  )
    .argument('<host>', 'an agent of the cluster: HOST, HOST:PORT or a URL')
    .argument('<dir>', 'folder for schedule.json, input.json and runtime/')
    .option('--force', 'replace existing files', false)
    .action((host: string, dir: string, options: TokenOptions & { readonly force: boolean }) =>
      attempt(async () => {
        const { agentUrl } = await import('./client.ts');
        const { pull } = await import('../configuration/pull.ts');
        const client = (where: string) => clientOf(agentUrl(where), options);
        const { written, warnings } = await pull(dir, await client(host), client, options.force);
        for (const warning of warnings) process.stderr.write(`warning: ${warning}\n`);
        process.stdout.write(
          `${written.join('\n')}\n\nnow: stellwerk verwalter schedule --config-dir CONFIG --input ${dir}/input.json\n`,
        );
        return exits.fine;
      }),
    );
}

interface ActionOptions extends ClientOptions {
  readonly wait: boolean;
  readonly deadline: number;
  readonly key?: string;
}

const unanswered =
  'the scheduler has processed the action without an answer, so it is not known whether it did anything; ' +
  'to check: stellwerk status\n';

async function sendAction(json: string, options: ActionOptions): Promise<number> {
  const { errorOf } = await import('./client.ts');
  let action: unknown;
  try {
    action = JSON.parse(json === '-' ? readFileSync(0, 'utf8') : json);
  } catch (error) {
    return complain(`the action is not JSON: ${(error as Error).message}`, exits.usage);
  }
  const path = options.wait ? '/v1/wait_action' : '/v1/action';
  const client = await clientOf(options.url, options);
  const reply = await client.post(`${path}?deadline=${options.deadline}`, action, {
    timeoutMs: options.deadline * 1000 + graceMs,
    headers: options.key === undefined ? {} : { 'idempotency-key': options.key },
  });
  if (reply.status === 307) return complain(`this node does not lead; ask ${reply.headers.location}`);
  if (reply.status >= 300) return complain(errorOf(reply));
  if (reply.status === 200) process.stdout.write(`${JSON.stringify(reply.value)}\n`);
  else process.stderr.write(unanswered);
  return exits.fine;
}

async function clientOf(url: string, { tokenFile, as: name }: TokenOptions): Promise<AgentClient> {
  const { agentClient, localSecret, secretOf } = await import('./client.ts');
  if (tokenFile !== undefined) return agentClient(url, secretOf(tokenFile, name));
  return agentClient(url, null, localSecret(url));
}

function seconds(text: string): number {
  const value = Number(text);
  if (/^\d+(\.\d+)?$/.test(text) && value > 0 && value <= 600) return value;
  throw new InvalidArgumentError('A deadline is more than 0 and at most 600 seconds.');
}

function complain(text: string, code: number = exits.notFine): number {
  process.stderr.write(`verwalter: ${text}\n`);
  return code;
}

async function attempt(what: () => Promise<number>): Promise<void> {
  const { AgentUnreachable } = await import('./client.ts');
  try {
    process.exitCode = await what();
  } catch (error) {
    process.exitCode = complain(
      (error as Error).message,
      error instanceof AgentUnreachable ? exits.unreachable : exits.notFine,
    );
  }
}
