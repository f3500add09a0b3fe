import { npmStart, quickstartCommand } from './command.ts';

// dist/quickstart.js, which `npm start` runs after it has built what is missing. Usage errors exit 2.
await quickstartCommand(npmStart())
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
  .parseAsync();
