#!/usr/bin/env node
// CommonJS, by the package.json beside it. So it starts sooner, and an old Node.js can still print the message.
const [major, minor] = process.versions.node.split('.').map(Number);
if (major < 20 || (major === 20 && minor < 19)) {
  process.stderr.write(`stellwerk: Node.js ${process.versions.node} is too old; 20.19 or newer is needed\n`);
  process.exit(1);
}
// Set if the shell script bin/stellwerk was started through a link with an unknown name.
const calledAs = process.env.STELLWERK_CALLED_AS;
if (calledAs !== undefined) {
  delete process.env.STELLWERK_CALLED_AS;
  process.argv[1] = calledAs;
}
const start = require('node:path').join(__dirname, '..', 'dist', 'start.cjs');
if (!require('node:fs').existsSync(start)) {
  process.stderr.write('stellwerk: dist/start.cjs is missing. In a checkout, run "npm run build" first\n');
  process.exit(1);
}
const { failUnlessSettled, startFrequentCommand } = require(start);
if (!startFrequentCommand()) failUnlessSettled(import('../dist/main.js'));
