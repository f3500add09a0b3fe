import { Command, type CommanderError, Option } from 'commander';
import { description, optionTexts, usage } from './help.ts';

/** Options that come before the command. */
export interface GlobalOptions {
  /** -E: a value, or null to unset. */
  readonly environ: ReadonlyMap<string, string | null>;
  /** -e: variables inherited from the caller. */
  readonly useEnv: readonly string[];
  readonly ignoreOwnerCheck: boolean;
  readonly prerequisites: boolean;
  readonly containersOnly: boolean;
  readonly isolateNetwork: boolean;
  readonly imageDownload: boolean;
  readonly build: boolean;
  readonly versionCheck: boolean;
  /** -m: all words are names of commands. */
  readonly runMulti: boolean;
  readonly version: boolean;
  readonly help: boolean;
}

/** The defaults. */
export const noOptions: GlobalOptions = {
  environ: new Map(),
  useEnv: [],
  ignoreOwnerCheck: false,
  prerequisites: true,
  containersOnly: false,
  isolateNetwork: false,
  imageDownload: true,
  build: true,
  versionCheck: true,
  runMulti: false,
  version: false,
  help: false,
};

export type ParsedGlobal =
  | { readonly kind: 'parsed'; readonly options: GlobalOptions; readonly words: readonly string[] }
  | { readonly kind: 'refused'; readonly message: string; readonly code: 'arguments' | 'config' };

interface Raw {
  env?: string[];
  environ?: string[];
  useEnv?: string[];
  ignoreOwnerCheck?: true;
  prerequisites: boolean;
  containersOnly?: true;
  isolateNetwork?: true;
  network: boolean;
  net: boolean;
  imageDownload: boolean;
  build: boolean;
  versionCheck: boolean;
  runMulti?: true;
  version?: true;
  help?: true;
}

export function globalCommand(): Command {
  const collect = (value: string, before: string[] = []): string[] => [...before, value];
  const command = new Command('vagga').description(description).usage(usage);
  for (const [flags, text] of optionTexts) {
    const option = new Option(flags, text);
    command.addOption(option.required ? option.argParser(collect) : option);
  }
  return command
    .addOption(new Option('--environ <NAME=VALUE>').argParser(collect).hideHelp())
    .addOption(new Option('--no-network').hideHelp())
    .addOption(new Option('--no-net').hideHelp())
    .helpOption(false)
    .helpCommand(false)
    .allowExcessArguments()
    .argument('[words...]')
    .passThroughOptions()
    .exitOverride()
    .configureOutput({ writeErr: () => {}, writeOut: () => {} });
}

/** Parses options up to the first non-option argument. */
export function parseGlobal(args: readonly string[]): ParsedGlobal {
  // Skip Commander if possible. Loading it takes half as long as the rest of the start.
  if (args[0]?.startsWith('-') !== true) return { kind: 'parsed', words: args, options: noOptions };
  if (args.length === 1 && args[0] === '--help')
    return { kind: 'parsed', words: [], options: { ...noOptions, help: true } };
  const command = globalCommand();
  try {
    command.parse(args, { from: 'user' });
  } catch (error) {
    return { kind: 'refused', message: (error as CommanderError).message.replace(/^error: /, ''), code: 'arguments' };
  }
  const raw = command.opts<Raw>();
  const environ = new Map<string, string | null>();
  for (const given of [...(raw.env ?? []), ...(raw.environ ?? [])]) {
    const at = given.indexOf('=');
    const name = at === -1 ? given : given.slice(0, at);
    if (name === '') return { kind: 'refused', message: `-E ${given}: the name is missing`, code: 'config' };
    environ.set(name, at === -1 ? null : given.slice(at + 1));
  }
  for (const name of raw.useEnv ?? []) {
    if (!name.includes('=')) continue;
    const message = `Environment variable name (for option \`-e\`/\`--use-env\`) can't contain equals \`=\` character. To set key-value pair use \`-E\`/\`--environ\` option`;
    return { kind: 'refused', message, code: 'config' };
  }
  return {
    kind: 'parsed',
    words: command.args,
    options: {
      environ,
      useEnv: raw.useEnv ?? [],
      ignoreOwnerCheck: raw.ignoreOwnerCheck ?? false,
      prerequisites: raw.prerequisites,
      containersOnly: raw.containersOnly ?? false,
      isolateNetwork: (raw.isolateNetwork ?? false) || !raw.network || !raw.net,
      imageDownload: raw.imageDownload,
      build: raw.build,
      versionCheck: raw.versionCheck,
      runMulti: raw.runMulti ?? false,
      version: raw.version ?? false,
      help: raw.help ?? false,
    },
  };
}
