// npm run package: Debian and RPM packages, portable archives and the npm package.
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../run.mjs';
import { architectures } from './architectures.mjs';
import { buildPackages } from './build.mjs';
import { formats as knownFormats, planPackages } from './plan.mjs';

const formats = Object.keys(knownFormats);
const names = Object.keys(architectures);

const usage = `usage: npm run package -- [OPTION]...

Builds packages that need no compiler and (but for the npm package) no Node.js where they are installed.
It lists what this machine cannot build, and fails if --arch or --only names such a package.

  --arch ARCH    ${names.join(' or ')}; may be given again (default: all that have a compiler here)
  --only FORMAT  ${formats.join(', ')}; may be given again (default: all that have their tools here)
  --out DIR      where the packages go (default: dist-packages)
  --uws PATH     take uWebSockets.js from this release of its authors, a folder or a tar archive
                 (default: a third party's copy from npm; see docs/dependencies.md)
  --fast         compress little: for tests
  --help         print this text
`;

function readOptions(args) {
  try {
    const { values } = parseArgs({
      args,
      options: {
        arch: { type: 'string', multiple: true },
        only: { type: 'string', multiple: true },
        out: { type: 'string', default: join(root, 'dist-packages') },
        uws: { type: 'string' },
        fast: { type: 'boolean', default: false },
        help: { type: 'boolean', short: 'h', default: false },
      },
    });
    for (const [option, known] of [
      ['arch', names],
      ['only', formats],
    ]) {
      const unknown = values[option]?.find((value) => !known.includes(value));
      if (unknown !== undefined) throw new Error(`--${option} ${unknown}: choose from ${known.join(', ')}`);
    }
    return values;
  } catch (error) {
    process.stderr.write(`stellwerk: ${error.message}\n\n${usage}`);
    process.exit(2);
  }
}

const options = readOptions(process.argv.slice(2));
if (options.help) process.stdout.write(usage);
else await buildPackages(planPackages(options), { ...options, out: resolve(options.out) });
