#!/usr/bin/env node
// An ES module in the packages, and CommonJS in a checkout, where the package.json beside it saves the tests 30 ms for each
// start.
// No static imports, so that an old Node.js can still print the message.
const [major, minor] = process.versions.node.split('.').map(Number);
if (major < 24 || (major === 24 && minor < 9)) {
  process.stderr.write(`stellwerk: Node.js ${process.versions.node} is too old; 24.9 or newer is needed\n`);
  process.exit(1);
}
// Set if the shell script bin/stellwerk was started through a link with an unknown name.
const calledAs = process.env.STELLWERK_CALLED_AS;
if (calledAs !== undefined) {
  delete process.env.STELLWERK_CALLED_AS;
  process.argv[1] = calledAs;
}
const load = async (path) => (typeof require === 'function' ? require(path) : import(path));
load('../dist/start.cjs').catch((error) => {
  if (!/MODULE_NOT_FOUND$/.test(error?.code)) throw error;
  process.stderr.write('stellwerk: dist/start.cjs is missing. In a checkout, run "npm run build" first\n');
  process.exit(1);
});
