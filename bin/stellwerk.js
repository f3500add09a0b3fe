#!/usr/bin/env node
// Without static imports: an old Node.js must get as far as the message.
const [major, minor] = process.versions.node.split('.').map(Number);
if (major < 20 || (major === 20 && minor < 19)) {
  process.stderr.write(`stellwerk: Node.js ${process.versions.node} is too old; 20.19 or newer is needed\n`);
  process.exit(1);
}
// The shell script bin/stellwerk was started by a link of a name that is not its own.
const calledAs = process.env.STELLWERK_CALLED_AS;
if (calledAs !== undefined) {
  delete process.env.STELLWERK_CALLED_AS;
  process.argv[1] = calledAs;
}
await import('../dist/main.js');
