// npm run check: all static checks. Each runs even if an earlier one has failed.
import { lockCheckout } from './lock.mjs';
import { installPackages } from './packages.mjs';
import { fail, succeeds } from './run.mjs';
import { useTestTools } from './test-tools.mjs';

const checks = [
  'npm run --silent typecheck',
  'npm run --silent lint',
  'npm run --silent check:lua',
  'npm run --silent generate -- --check',
  'actionlint',
  'shellcheck .ci/run packaging/install.sh src/features/databases/scripts/*.sh src/lithos/floating/*.sh',
];

const lock = await lockCheckout();
await installPackages();
lock.release();
useTestTools();
const failed = checks.filter((command) => {
  process.stdout.write(`\n-- ${command}\n`);
  return !succeeds('sh', ['-c', command], 'inherit');
});
if (failed.length > 0) fail(`failed: ${failed.join('; ')}. If a program is missing, run npm run test:install`);
