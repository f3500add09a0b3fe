import { nameProcess } from '../base/process-name.ts';
import { vagga } from './commands.ts';

nameProcess('vagga');
// The entry point that bin/vagga uses when the fast path does not apply (see bin/vagga-node.cjs).
void vagga(process.argv.slice(2));
