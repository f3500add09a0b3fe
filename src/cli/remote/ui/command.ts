import { isIP } from 'node:net';
import { Command, InvalidArgumentError } from 'commander';
import { isPage } from '../../../agent/problems/model/problem.ts';
import { appPage } from '../../../agent/problems/pages.ts';
import { isDomain } from '../../../apps/model/domain-names.ts';
import { appNamePattern } from '../../../apps/model/names.ts';
import { networkOf } from '../../../apps/model/router-values.ts';
import { withNotes } from '../../../base/command-notes.ts';
import { linkMs } from '../../../features/access/sessions/api.ts';
import { exitStatus } from '../../apps/commands.ts';
import { duration } from '../duration-option.ts';
import { portNumber } from '../local-port.ts';
import { type RemoteOptions, withRemoteOptions } from '../options.ts';
import { onCluster, type Session } from '../session.ts';
import type { PublishOptions } from './publish.ts';
import type { UiOptions } from './serve.ts';

export function uiCommand(): Command {
  const command = withRemoteOptions(
    new Command('stellwerk ui').description('Open the web UI in a browser, with your name and rights, until Ctrl-C'),
  )
    .argument('[page]', 'the name of an app, a path, or the link of a notification (default: the home page)', pageOf)
    .option('--port <port>', 'the port on 127.0.0.1 (default: any free one)', portNumber, 0)
    .option('--no-browser', 'only print the address')
    .addCommand(publishCommand())
    .addCommand(linkCommand())
    .action((page: string | undefined, options: RemoteOptions & UiOptions) =>
      onCluster('ui', options, async (session) => (await import('./serve.ts')).serveUi(session, options, page)),
    );
  return withNotes(command, {
    text: [
      'With ssh://USER@HOST, all traffic goes through the ssh login, and you need no token. The printed address contains a secret that is valid until the command ends. The audit log shows the start and all changes.',
    ],
    exitStatus: [
      ['0', 'ended by Ctrl-C or by "Log out"'],
      ['1', 'refused, or the port is in use'],
      ['2', 'wrong options'],
      ['3', 'no agent answered'],
    ],
    examples: [
      ['stellwerk ui --to ssh://deploy@web1.example.com', 'Open the web UI of that cluster.'],
      ['stellwerk ui shop', 'Open the page of the app shop.'],
    ],
  });
}

function publishCommand(): Command {
  const command: Command = withRemoteOptions(
    new Command('publish').description('Serve the web UI through the routers, with HTTPS'),
  )
    .argument('[domain]', 'a name that points to the routers (default: print the present address)', domainOf)
    .option(
      '--allow <networks>',
      'admit only these addresses, separated by commas, or "all" (default: as before)',
      networksOf,
    )
    .option('--off', 'end the publication, and the sessions at that address', false)
    .option(
      '--deadline <duration>',
      'how long to wait for the routers, and for the certificate (default: "2 min")',
      duration,
      120_000,
    )
    .action((domain: string | undefined, options: PublishOptions) => {
      if (options.off && (domain ?? options.allow) !== undefined)
        command.error('error: --off takes no domain and no --allow');
      return runVerb(command, async (session) => (await import('./publish.ts')).publishUi(session, domain, options));
    });
  return withNotes(command, {
    text: [
      'A change needs an administrator. The cluster orders the certificate, and notifications then link to the address. Every visitor must log in. "stellwerk ui" does not depend on the routers.',
    ],
    exitStatus: exitStatus(
      'done',
      'the cluster has accepted it, but the certificate is missing or a router has not followed',
    ),
    examples: [
      ['stellwerk ui publish ops.example.com', 'Serve the web UI at https://ops.example.com.'],
      ['stellwerk ui publish --allow 203.0.113.0/24', 'Admit only the office.'],
    ],
  });
}

function linkCommand(): Command {
  const command: Command = withRemoteOptions(
    new Command('link').description('Print a link and a QR code that log one browser in'),
  )
    .argument('[person]', 'an administrator can name somebody else (default: you)')
    .option(
      '--expires <duration>',
      'how long the link is valid, at most 24h (default: "10 min")',
      validityOf,
      linkMs.usual,
    )
    .action((name: string | undefined, { expires }: { readonly expires: number }) =>
      runVerb(command, async (session) =>
        (await import('./link.ts')).printLink(session, name, expires, command.optsWithGlobals().json),
      ),
    );
  return withNotes(command, {
    text: [
      'The link works once, at the address of "stellwerk ui publish". Whoever uses it first gets the rights of the person, for up to 30 days. "stellwerk users sessions" lists the sessions.',
    ],
    exitStatus: exitStatus('done'),
  });
}

/** Commander gives options such as --to to `ui` itself. */
function runVerb(command: Command, run: (session: Session) => Promise<number>): Promise<void> {
  return onCluster(`ui ${command.name()}`, command.optsWithGlobals<RemoteOptions>(), run);
}

function domainOf(text: string): string {
  const domain = text.toLowerCase().replace(/^https:\/\/|\.?\/?$/g, '');
  if (!isDomain(domain) || domain.startsWith('*') || !domain.includes('.') || isIP(domain) !== 0)
    throw new InvalidArgumentError('Expected one domain without a port or a path, such as ops.example.com.');
  return domain;
}

function networksOf(text: string, before: readonly string[] = []): readonly string[] {
  if (text === 'all') return [];
  const networks = text.split(',').map((each) => {
    const network = networkOf(each.trim());
    if (network === null) throw new InvalidArgumentError(`"${each}" is no address or network, such as 203.0.113.0/24.`);
    return network;
  });
  return [...new Set([...before, ...networks])];
}

function validityOf(text: string): number {
  const ms = Math.round(duration(text));
  if (ms < linkMs.min || ms > linkMs.max) throw new InvalidArgumentError('Expected 1s to 24h.');
  return ms;
}

function pageOf(text: string): string {
  const page = appNamePattern.test(text) ? appPage(text) : text.replace(/^https?:\/\/[^/]+\/?/, '/');
  if (!isPage(page)) throw new InvalidArgumentError('Expected the name of an app, or a path such as /alerts.');
  return page;
}
