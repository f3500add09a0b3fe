// `for-host.mjs FILE FORMAT ARCH`: builds one package, unless FILE was built from the present sources or elsewhere.
// `stellwerk setup` and `upgrade` call it in a checkout.
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { fail } from '../run.mjs';
import { architectures } from './architectures.mjs';
import { buildPackages } from './build.mjs';
import { planPackages } from './plan.mjs';
import { readStamp, sourcesDigest } from './stamp.mjs';

const [file, format, name] = process.argv.slice(2);
const stamp = readStamp(file);
if (stamp?.sources === sourcesDigest()) process.stdout.write(`${file} is up to date.\n`);
else if (stamp === null && existsSync(file)) {
  // It may be a release or come from another machine, so a build must not replace it.
  process.stdout.write(`warning: using ${file}, which this checkout has not built. To build it, move the file away.\n`);
} else {
  // A new build would change the supplier of the binary unnoticed.
  if (stamp?.hasOwnUws) fail(`${file} is older than the sources. Build it again: npm run package -- --uws PATH`);
  process.stdout.write(`${file} ${existsSync(file) ? 'was built from other sources' : 'is missing'}; building it.\n`);
  const arch = Object.keys(architectures).filter((each) => each === name || architectures[each].rpm === name);
  await buildPackages(planPackages({ arch, only: [format] }), { out: dirname(file), fast: true });
}
