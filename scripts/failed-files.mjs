// A reporter for Vitest that writes the failed test files to STELLWERK_FAILED, so that test.mjs can run them again.
import { writeFileSync } from 'node:fs';

// biome-ignore lint/style/noDefaultExport: Vitest loads the default export.
export default class FailedFiles {
  onTestRunEnd(modules, unhandledErrors, reason) {
    // These failures belong to no file, so a second run of some files would not cover them.
    if (unhandledErrors.length > 0 || reason === 'interrupted') return;
    const failed = modules.filter((module) => !['passed', 'skipped'].includes(module.state()));
    writeFileSync(process.env.STELLWERK_FAILED, JSON.stringify(failed.map(({ moduleId }) => moduleId)));
  }
}
