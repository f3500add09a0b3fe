import { wrapped } from '../../base/command-notes.ts';

export const description = 'development environments in rootless containers; without a command, lists the commands';
export const usage = '[options] COMMAND [ARGS…]';

/** The options that come before the command. */
export const optionTexts: readonly (readonly [flags: string, text: string])[] = [
  ['-V, --version', 'print the version'],
  ['-E, --env <NAME=VALUE>', 'set a variable for the command; without =: unset it (also --environ)'],
  ['-e, --use-env <VAR>', 'pass a variable from this shell to the command'],
  ['--ignore-owner-check', 'skip the check of the project’s owner'],
  ['--no-prerequisites', 'run the command without its prerequisites'],
  ['--containers-only', 'build the containers of the command and run nothing'],
  ['--isolate-network', 'run with loopback only (also --no-network, --no-net)'],
  ['--no-image-download', 'build even if image-cache-url has an image'],
  ['--no-build', 'fail if a container must be built first'],
  ['--no-version-check', 'use the last build of the container, even if it is out of date'],
  ['-m, --run-multi', 'run several commands one after the other: vagga -m CMD CMD…'],
  ['-h, --help', 'this text'],
];

/** The text of `vagga --help`. Loading Commander for it would take half as long as the start of Node.js. */
export function helpText(columns = 80): string {
  const indent = 4 + Math.max(...optionTexts.map(([flags]) => flags.length));
  const options = optionTexts.flatMap(([flags, text]) =>
    wrapped(text, Math.max(40, columns - indent)).map(
      (line, index) => (index === 0 ? `  ${flags}` : '').padEnd(indent) + line,
    ),
  );
  return [`Usage: vagga ${usage}`, '', ...wrapped(description, columns), '', 'Options:', ...options, ''].join('\n');
}
