import { type Command, Option } from 'commander';

export interface PackageOption {
  readonly package?: readonly string[];
  readonly releaseUrl?: string;
  readonly releaseKey?: string;
  readonly releaseVersion?: string;
}

export const packageFlags: readonly string[] = ['--package', '--release-url', '--release-key', '--release-version'];

export const packageNote =
  'The package comes from this folder or its dist-packages. Otherwise a checkout builds it, and a released Stellwerk downloads that of its own version. A download is installed only if the release key has signed its checksum.';

export function withPackageOption(command: Command): Command {
  const ofRelease = (flags: string, text: string): Option => new Option(flags, text).conflicts('package');
  return command
    .option(
      '--package <path>',
      'Debian or RPM package for the hosts, or a folder with such files; may be repeated',
      (path: string, before: readonly string[] = []) => [...before, path],
    )
    .addOption(ofRelease('--release-version <version>', 'download this version of Stellwerk'))
    .addOption(ofRelease('--release-url <url>', 'download from this folder of a web server; may contain {version}'))
    .addOption(
      ofRelease('--release-key <file>', 'public SSH key that has signed the download (default: the built-in one)'),
    );
}
