import { renameSync, writeFileSync, writeSync } from 'node:fs';
import { startJournal } from '../../../src/verwalter/render/file-journal.ts';

// Writes a file repeatedly with increasing numbers, and prints each number after it has been written.
const [dest = '', how] = process.argv.slice(2);
const rights = { mode: null, uid: null, gid: null };

for (let number = 1; ; number++) {
  const bytes = Buffer.from(`${String(number).padStart(15)}\n`.repeat(4096));
  if (how === 'without-sync') {
    writeFileSync(`${dest}.tmp`, bytes);
    renameSync(`${dest}.tmp`, dest);
  } else {
    startJournal().write(dest, bytes, rights);
  }
  // process.stdout leaves the rest to the event loop once the pipe is full, and that loop never runs here.
  writeSync(1, `${number}\n`);
}
