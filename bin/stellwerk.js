#!/usr/bin/env node
// No static imports, so that an old Node.js can still print the message.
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
await import('../dist/main.js').catch((error) => {
  if (error?.code !== 'ERR_MODULE_NOT_FOUND' || !error.url?.endsWith('/dist/main.js')) throw error;
  process.stderr.write('stellwerk: dist/main.js is missing. In a checkout, run "npm run build" first\n');
  process.exit(1);
});
