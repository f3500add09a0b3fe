import { closeSync, existsSync, fchownSync, lstatSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { formatProblem } from '../../config/problem.ts';
import { loadMaster, type MasterConfig } from '../../lithos/config/master.ts';
import { publicLineOf } from '../../ssh/private-key.ts';
import { readMetadata } from '../../verwalter/configuration/metadata.ts';
import { appSandboxText } from '../model/app-sandbox.ts';
import { type HostSettings, hostSettingsOf } from '../model/host-settings.ts';
import { installRouter } from '../router/install.ts';
import { ensureFile, ensureFolder, ensureText, type Owner } from './files.ts';
import { type AppKeys, keyFileOf, writeAppKeys } from './keys.ts';

/** The first three are options of the agent. */
export interface HostFolders {
  readonly configDir: string;
  readonly syncDir: string;
  readonly lithosMaster: string;
  /** Gets the folders apps, volumes, router and state. */
  readonly dataDir: string;
}

export interface HostSetup extends HostFolders, Pick<HostSettings, 'router' | 'acme'> {
  readonly keys: AppKeys;
  readonly agent: Owner;
}

export const installedDataDir = '/var/lib/stellwerk';

export function readHostSettings(configDir: string): HostSettings | null {
  return hostSettingsOf(readMetadata(join(configDir, 'machine')).data);
}

export function masterOf(file: string): MasterConfig {
  const loaded = loadMaster(file);
  if (loaded.kind === 'refused') throw new Error(loaded.problems.map(formatProblem).join('\n'));
  return loaded.master;
}

/**
 * Writes what a host needs to run apps, and returns whether anything changed. It keeps an administrator's changes
 * to the sandbox pattern and the share configs.
 */
export function writeHostFiles(setup: HostSetup): boolean {
  const { configDir, syncDir, dataDir, keys, agent, router, acme } = setup;
  const master = masterOf(setup.lithosMaster);
  const [secretsKeyFile, deployKeyFile] = [keyFileOf(configDir, 'secrets'), keyFileOf(configDir, 'deploy')];
  const deployKey = publicLineOf(keys.deploy, deployKeyFile);
  const settings: HostSettings = {
    images: join(dataDir, 'apps'),
    volumes: join(dataDir, 'volumes'),
    state: join(dataDir, 'state'),
    secrets_key: publicLineOf(keys.secrets, secretsKeyFile),
    ...(router && { router }),
    ...(acme && { acme }),
  };
  const { images, volumes, state } = settings;
  ensureFolder(volumes, 0o755);
  ensureFolder(state, 0o750, agent);
  const changes = [
    writeAppKeys(configDir, keys),
    ensureText(join(syncDir, 'keys', 'stellwerk-hosts.key'), `${deployKey}\n`),
    writeShare('apps', images, state, setup),
    writeShare('releases', join(configDir, 'runtime', 'releases'), state, setup),
    writePattern(join(master.sandboxesDir, 'app@.yaml'), secretsKeyFile, settings, readHostSettings(configDir)),
  ];
  installRouter({ master, settings, imageDir: join(dataDir, 'router'), agent });
  // This file comes last, because it tells the scheduler that the host is ready.
  const text = `# To change these settings, run "stellwerk setup" with other options.\n${stringify(settings, { lineWidth: 0 })}`;
  return ensureText(join(configDir, 'machine', 'apps.yaml'), text) || changes.includes(true);
}

function writePattern(
  file: string,
  secretsKeyFile: string,
  settings: HostSettings,
  before: HostSettings | null,
): boolean {
  const textOf = ({ images, volumes, router }: HostSettings): string =>
    appSandboxText({ images, volumes, secretsKeyFile, ...(router && { routerPorts: [router.http, router.https] }) });
  const isEdited = existsSync(file) && (before === null || readFileSync(file, 'utf8') !== textOf(before));
  return !isEdited && ensureText(file, textOf(settings));
}

function writeShare(name: string, directory: string, state: string, { syncDir, agent }: HostSetup): boolean {
  const keepList = join(state, `keep-${name}`);
  ensureFolder(directory, 0o755);
  // The folder belongs to the agent, so root must not follow a link in it.
  if (lstatSync(keepList, { throwIfNoEntry: false }) === undefined) {
    const fd = openSync(keepList, 'wx', 0o640);
    fchownSync(fd, agent.uid, agent.gid);
    closeSync(fd);
  }
  const config = {
    directory,
    'num-levels': 2,
    'grant-keys': ['stellwerk-hosts'],
    'auto-clean': true,
    'keep-list-file': keepList,
    'keep-recent': '10min',
    // A removed app must leave no images.
    'keep-min-directories': 0,
    // Releases are tiny, and a leader with a nearly full disk still needs them.
    ...(name === 'releases' && { 'max-size': '1Mi', 'keep-free': '16Mi' }),
  };
  return ensureFile(join(syncDir, 'configs', `${name}.yaml`), stringify(config));
}
