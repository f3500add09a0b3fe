import type { Command } from 'commander';

export interface PackageOption {
  readonly package?: readonly string[];
}

export function withPackageOption(command: Command): Command {
  return command.option(
    '--package <path>',
    'Debian or RPM package for the hosts, or a folder with such files; may be repeated (default: this folder, and dist-packages in it or in the checkout)',
    (path: string, before: readonly string[] = []) => [...before, path],
  );
}
