import { isUtf8 } from 'node:buffer';
import { suggestion } from '../../config/suggest.ts';
import type { SecretsView } from '../../deploy/api.ts';
import { appNamePattern } from '../../deploy/names.ts';
import { packRelease } from '../../deploy/project/build.ts';
import { projectIn } from '../../deploy/project/locate.ts';
import { variablePattern } from '../../deploy/project/manifest/values.ts';
import type { Release } from '../../deploy/release.ts';
import { sealSecret } from '../../lithos/secrets/secret.ts';
import { AgentUnreachable } from '../../verwalter/commands/client.ts';
import { appView, patiently } from '../apps/requests.ts';
import { askPassphrase } from '../backup/passphrase.ts';
import { accepted, exits, UsageError } from '../operate/connection.ts';
import { timeText } from '../operate/status-text.ts';
import { send, signerOf } from './send.ts';
import { inSession, type ReleaseOptions, type Session, secretsOf, start, storedRelease } from './session.ts';

export interface SecretOptions extends ReleaseOptions {
  readonly remove: boolean;
}

/** Every node holds the sealed values of all apps in its schedule. */
const mostBytes = 16 * 1024;

export function secret(first: string | undefined, second: string | undefined, options: SecretOptions): Promise<void> {
  return inSession('secret', options, async (connect) => {
    const project = projectIn(process.cwd());
    const namesApp =
      second !== undefined || (appNamePattern.test(first ?? '') && !(options.remove && project !== null));
    const [app, name] = namesApp ? [first, second] : [project?.name, first];
    // The word is not repeated, because it may be NAME=VALUE or the value.
    if ((name !== undefined && !variablePattern.test(name)) || (namesApp && !appNamePattern.test(app ?? '')))
      throw new UsageError('expected [APP] NAME, such as "shop API_KEY"; the value is read from standard input');
    if (app === undefined) throw new UsageError('name the app, or run this command in its project folder');
    if (options.remove && name === undefined) throw new UsageError('--remove needs the name of a secret');
    const session = await connect(app, project?.cluster ?? []);
    const known = await secretsOf(session);
    if (name === undefined) return list(session, known);
    const names = Object.keys(known.secrets);
    if (options.remove && !names.includes(name))
      throw new Error(`${app} has no secret ${name}${suggestion(name, names)}`);
    if (project?.name === app && project.manifest.keys.secrets?.includes(name) === options.remove)
      session.report.warn(
        `${options.remove ? `Remove ${name} from` : `Add ${name} to`} secrets in stellwerk.yaml before the next deployment.`,
      );
    return change(session, name, options.remove ? null : await sealedInput(session, name, known), known);
  });
}

function list({ app, report }: Session, { secrets }: SecretsView): number {
  const all = Object.entries(secrets).sort(([a], [b]) => a.localeCompare(b));
  const width = Math.max(...all.map(([name]) => name.length));
  const lines = all.map(([name, { at, by }]) => `${name.padEnd(width)}   ${timeText(at)}   ${by}`);
  report.print(
    { kind: 'secrets', app, secrets: all.map(([name, { at, by }]) => ({ name, at, by })) },
    lines.length > 0 ? lines : [`${app} has no secrets. Set one:  stellwerk secret ${app} NAME`],
  );
  return exits.fine;
}

async function sealedInput({ app, cluster }: Session, name: string, { publicKey }: SecretsView): Promise<string> {
  if (publicKey === null) throw new Error(`${cluster.targets()[0]} is not set up for apps; run there: stellwerk setup`);
  const sealed = sealSecret(
    publicKey,
    app,
    process.stdin.isTTY ? await askPassphrase(`${name}: `, false) : await pipedValue(),
  );
  if ('problem' in sealed) throw new Error(sealed.problem);
  return sealed.wire;
}

async function pipedValue(): Promise<string> {
  let bytes = Buffer.alloc(0);
  for await (const chunk of process.stdin) {
    bytes = Buffer.concat([bytes, chunk as Buffer]);
    if (bytes.length > mostBytes) throw new UsageError(`a secret has at most ${mostBytes / 1024} KiB`);
  }
  if (!isUtf8(bytes) || bytes.includes(0))
    throw new UsageError('the value is not UTF-8 text; encode it, for example with base64');
  const value = bytes.toString().replace(/^\ufeff|\r?\n$/g, '');
  if (value === '') throw new UsageError('standard input is empty; to remove a secret, use --remove');
  return value;
}

/** `sealed` is null for a removal. */
async function change(session: Session, name: string, sealed: string | null, known: SecretsView): Promise<number> {
  const { app, cluster, report } = session;
  const store = async (value: string | null): Promise<unknown> =>
    accepted(
      await patiently(() => cluster.post(`/v1/apps/${app}/secrets`, { name, sealed: value }, { timeoutMs: 30_000 })),
    );
  const view = await appView(cluster, app);
  // A release that is based on the serving one would cancel that update.
  if (view?.updates[0]?.outcome === 'running')
    throw new Error(`r${view.updates[0].release} of ${app} is being deployed; try again when that has ended`);
  const old = view?.release && !view.removing ? await storedRelease(session, view.release) : null;
  if (view === null || old === null || (sealed === null && !Object.hasOwn(old.secrets, name))) {
    await store(sealed);
    const text =
      sealed === null ? `${name} of ${app} is removed.` : `${name} is set. The first release of ${app} gets it.`;
    report.print({ kind: 'result', app, release: null, outcome: 'stored' }, [text]);
    return exits.fine;
  }
  const sign = signerOf(session);
  const { [name]: _, ...others } = old.secrets;
  const note = `secret ${name}${sealed === null ? ' removed' : ''}`;
  const release: Release = {
    ...old,
    by: cluster.user,
    note,
    secrets: sealed === null ? others : { ...others, [name]: sealed },
  };
  const packed = packRelease(release);
  const number = Math.max(...view.releases.map((each) => each.number)) + 1;
  report.print({ kind: 'release', app, release: number }, [`${app} r${number}   r${view.release} with ${note}`]);
  await send(session, sign, packed, []);
  // Stored first, so that the next deployment has the value even if this command is interrupted.
  await store(sealed);
  const restore = async (): Promise<void> => {
    const isOwn = ((await secretsOf(session)).secrets[name]?.sealed ?? null) === sealed;
    if (isOwn) await store(known.secrets[name]?.sealed ?? null);
  };
  const code = await start(session, release, packed.id).catch(async (error: unknown) => {
    if (!(error instanceof AgentUnreachable)) await restore();
    throw error;
  });
  if (code === exits.notFine) await restore();
  return code;
}
