import { Command } from 'commander';
import { allApps, appNamed, appsView, sendAction } from '../../apps/deployment/cluster/requests.ts';
import type { CertificateView } from '../../apps/model/api.ts';
import { withNotes } from '../../base/command-notes.ts';
import { exits } from '../../client/exits.ts';
import { aligned } from '../../terminal/table.ts';
import { nameOf, noun } from '../program/noun.ts';
import { type RemoteOptions, withRemoteOptions } from '../remote/options.ts';
import { onCluster, type Session } from '../remote/session.ts';
import { exitStatus, forApp } from './commands.ts';
import { certificateState } from './status-text.ts';

export function domainsCommand(): Command {
  const listing = withRemoteOptions(forApp('list', 'List the addresses of the apps with their certificates'))
    .option('--all', 'all apps, also in a project folder', false)
    .action((named: string | undefined, options: RemoteOptions & { readonly all: boolean }) =>
      onCluster('domains list', options, async (session) =>
        listDomains(session, await session.appOrAll(named, options.all)),
      ),
    );
  const verbs = [withNotes(listing, { exitStatus: exitStatus('success') }), delegateCommand()];
  return withNotes(noun('domains', 'List the domains of the apps, and share them between apps', verbs), {
    text: [
      'To add or remove a domain, change "http" in stellwerk.yaml, such as "http: [shop.example.com, www.example.com]", and deploy. The cluster orders its certificate. To install your own, see "stellwerk certificates add".',
    ],
  });
}

export async function listDomains(
  { cluster, print }: Pick<Session, 'cluster' | 'print'>,
  only: string | null,
): Promise<number> {
  const apps = only === null ? await allApps(cluster) : [appNamed(await appsView(cluster, only), only)];
  const domains = apps.flatMap(({ name, urls, certificates }) =>
    urls.map((url) => ({ url, app: name, certificate: certificateFor(url, certificates) })),
  );
  const rows = domains.map(({ url, app, certificate }) => [
    url,
    app,
    certificate ? certificateState(certificate) : '-',
  ]);
  const none = `${only === null ? 'No app has a' : `${only} has no`} domain. To add one, set "http" in stellwerk.yaml and deploy.`;
  print({ domains }, ...(rows.length === 0 ? [none] : aligned([['ADDRESS', 'APP', 'CERTIFICATE'], ...rows])));
  return exits.fine;
}

/** The address begins with http:// until its certificate exists. */
function certificateFor(url: string, certificates: readonly CertificateView[]): CertificateView | null {
  const host = /^https?:\/\/([^/:]+)/.exec(url)?.[1];
  return certificates.find(({ domain }) => domain === host) ?? null;
}

function delegateCommand(): Command {
  const command: Command = withRemoteOptions(
    new Command('delegate')
      .description('Let another app claim a path of a domain, or a name below a wildcard')
      .argument('<app>', 'the app that has the domain')
      .argument('<address>', 'DOMAIN/PATH or DOMAIN; the paths below it are included')
      .argument('<other-app>', 'the app that may claim it; it need not exist yet')
      .option('--undo, --remove', 'withdraw the permission', false),
  ).action((app: string, given: string, to: string, options: RemoteOptions & { readonly remove: boolean }) =>
    onCluster(nameOf(command), options, async ({ cluster, print }) => {
      const address = given.replace(/^[^/]*/, (domain) => domain.toLowerCase()).replace(/\/+$/, '');
      const { remove } = options;
      await sendAction(cluster, app, { action: 'delegate', address, to, remove });
      print(
        { app, address, to, delegated: !remove },
        remove
          ? `${to} can make no new claims on ${address}. It keeps those that it has.`
          : `${to} may claim ${address}.`,
      );
      return exits.fine;
    }),
  );
  return withNotes(command, {
    text: [
      'A person who may act on both apps needs no delegation. "stellwerk status APP" lists the delegations. To move a whole domain, use "stellwerk deploy --take-from".',
    ],
    exitStatus: exitStatus('done'),
    examples: [
      ['stellwerk domains delegate shop example.com/blog blog', 'Let the app blog serve this path of the shop.'],
    ],
  });
}
