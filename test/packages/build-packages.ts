import { preparePackageTests } from '../../scripts/test-packages.mjs';

/** Has nothing left to do in a whole `npm test`, which prepares these tests while others run. */
export async function setup(): Promise<void> {
  const { passed, output } = await preparePackageTests();
  if (!passed) throw new Error(`the packages cannot be built:\n${output}`);
}
