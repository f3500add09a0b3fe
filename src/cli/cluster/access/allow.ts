import { createHash, randomBytes } from 'node:crypto';
import { Command, Option } from 'commander';
import { hostIdentity } from '../../../apps/setup/keys.ts';
import { withNotes } from '../../../base/command-notes.ts';
import { accepted } from '../../../client/agent.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { exits, unconfirmedExit } from '../../../client/exits.ts';
import { localAgent } from '../../../client/target.ts';
import { type TokenRole, tokenRoles } from '../../../http/access/token.ts';
import { aligned } from '../../../terminal/table.ts';
import { type RemoteOptions, withRemoteOptions } from '../../remote/options.ts';
import { onCluster, type Session } from '../../remote/session.ts';
import { signGrant } from './grant.ts';

interface AllowOptions extends RemoteOptions {
  readonly role?: TokenRole;
  readonly admin?: true;
  readonly apps?: readonly string[];
  readonly remove: boolean;
  readonly identity?: string;
}

const path = '/v1/people';
const longestMs = 15_000;
const preference = 'this-host';

export function allowCommand(): Command {
  const command = withRemoteOptions(
    new Command('stellwerk allow')
      .description('Let a person use the cluster and print a new token for them; without a name, list who may use it')
      .argument('[name]', 'name of the person, which the audit log shows')
      .argument(
        '[key]',
        'file with the public SSH key (Ed25519, ECDSA or RSA) with which the person deploys and uploads images',
      ),
    { preference },
  )
    .addOption(
      new Option(
        '--role <role>',
        'view: read; act: also request actions from the scheduler; admin: everything (default: act, or the role that the person has)',
      ).choices(tokenRoles),
    )
    .option('--apps <names>', 'act on these roles of the scheduler only, such as shop,blog', (text: string) =>
      text.split(','),
    )
    .addOption(new Option('--admin', 'the same as --role admin').conflicts('role'))
    .option(
      '-i, --identity <file>',
      'private key that signs or revokes the right to upload (default: /etc/verwalter/deploy.key for root on a host, otherwise as for sync push)',
    )
    .option('--remove', 'the person may no longer use the cluster', false)
    .action((name: string | undefined, keyFile: string | undefined, given: AllowOptions, self: Command) => {
      // With `implies`, commander would report the implied role as a conflict.
      const options: AllowOptions = given.admin ? { ...given, role: 'admin' } : given;
      const wrong = options.remove && keyFile !== undefined ? '--remove takes no key' : misuse(name, options);
      if (wrong !== null) self.error(`error: ${wrong}`);
      return onCluster('allow', options, (session) => allow(session, name, keyFile, options), preference);
    });
  return withNotes(command, {
    text: [
      'All hosts hold the list of people. A new token for the same person replaces the former one. The token itself is not stored: give it to the person, who logs in to the web UI with it or writes it to ~/.config/stellwerk/tokens.',
    ],
    exitStatus: [
      ['0', 'done'],
      ['1', 'refused, also if the host does not reach a majority; nothing was changed'],
      ['2', 'wrong options'],
      ['3', 'no agent answered'],
      ['4', unconfirmedExit],
    ],
    examples: [
      ['stellwerk allow anna --role admin', 'Let anna administrate the cluster.'],
      ['stellwerk allow bert --apps shop,blog', 'Let bert act on shop and blog only.'],
      ['stellwerk allow cara cara.pub --apps shop', 'Let cara deploy shop through ssh with her key.'],
      ['stellwerk allow bert --remove', 'Refuse the token of bert on all hosts.'],
    ],
  });
}

/** The key of this host signs only for its own agent. A project cannot ask for it by naming another local port. */
function identityFor(cluster: Cluster, { identity, to }: AllowOptions): string | undefined {
  const isThisHost =
    to === undefined ? cluster.targets()[0] === localAgent : /^(http:\/\/)?(127\.0\.0\.1|localhost)(:\d+)?$/.test(to);
  return identity ?? (isThisHost ? hostIdentity(process.env) : undefined);
}

function misuse(name: string | undefined, { role, apps, remove }: AllowOptions): string | null {
  if (name === undefined && (role !== undefined || apps !== undefined || remove))
    return 'the name of the person is missing';
  if (remove && (role !== undefined || apps !== undefined)) return '--remove has no other options';
  if (apps !== undefined && role !== undefined && role !== 'act') return '--apps limits the role act only';
  return null;
}

interface Person {
  readonly name: string;
  readonly role: TokenRole;
  readonly schedulerRoles: readonly string[] | null;
  readonly at: number;
}

async function allow(
  { cluster: agent, print }: Session,
  name: string | undefined,
  keyFile: string | undefined,
  options: AllowOptions,
): Promise<number> {
  const identity = identityFor(agent, options);
  const { people } = accepted(await agent.get(path, longestMs)) as { readonly people: readonly Person[] };
  if (name === undefined) {
    print({ people }, ...peopleLines(people));
    return exits.fine;
  }
  if (options.remove) {
    const revocation = identity === undefined ? null : await signGrant(agent, name, null, identity);
    const untold = report(
      accepted(
        await agent.post(path, { name, remove: true, uploadGrant: revocation?.signed }, { timeoutMs: longestMs }),
      ),
    );
    if (options.json) print({ name, removed: true, untold });
    process.stderr.write(`${name} may no longer use the cluster.\n`);
    return exits.fine;
  }
  const former = people.find((each) => each.name === name);
  const grant =
    options.apps !== undefined
      ? { role: 'act' as const, schedulerRoles: options.apps }
      : options.role !== undefined
        ? { role: options.role, schedulerRoles: null }
        : { role: former?.role ?? ('act' as const), schedulerRoles: former?.schedulerRoles ?? null };
  // Only its digest leaves this process, so nobody can read it in the network.
  const token = randomBytes(20).toString('hex');
  const digest = createHash('sha256').update(token).digest('hex');
  const upload = keyFile === undefined ? null : await signGrant(agent, name, { ...grant, keyFile }, identity);
  const untold = report(
    accepted(await agent.post(path, { name, ...grant, digest, uploadGrant: upload?.signed }, { timeoutMs: longestMs })),
  );
  if (upload !== null) process.stderr.write(`${upload.note}\n`);
  print({ name, ...grant, token, untold }, token);
  const replaced = former === undefined ? '' : ' The former token is no longer valid.';
  process.stderr.write(
    `This is the token of ${name} (${rightsOf(grant)}). It cannot be shown again.${replaced}\n` +
      `For the command line, ${name} writes this line to ~/.config/stellwerk/tokens: ${name} ${fileRole(grant)} TOKEN\n`,
  );
  return exits.fine;
}

/** Returns the hosts that do not know the change yet. */
function report(value: unknown): readonly string[] {
  const { untold, endsUploads } = value as { readonly untold: readonly string[]; readonly endsUploads?: true };
  if (endsUploads) process.stderr.write('The ssh key of this person may no longer upload.\n');
  if (untold.length > 0) process.stderr.write(`These hosts do not know it yet: ${untold.join(', ')}\n`);
  return untold;
}

type Rights = Pick<Person, 'role' | 'schedulerRoles'>;

function rightsOf({ role, schedulerRoles }: Rights): string {
  return schedulerRoles === null ? role : `${role} on ${schedulerRoles.join(', ')}`;
}

/** As in a token file. */
function fileRole({ role, schedulerRoles }: Rights): string {
  return schedulerRoles === null ? role : `${role}:${schedulerRoles.join(',')}`;
}

function peopleLines(people: readonly Person[]): readonly string[] {
  if (people.length === 0) return ['Nobody yet, besides the administrators of the hosts: stellwerk allow NAME'];
  return aligned(
    people.map((each) => [each.name, `since ${new Date(each.at).toISOString().slice(0, 10)}`, rightsOf(each)]),
  );
}
