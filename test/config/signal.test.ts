import { expect, it } from 'vitest';
import { parseStopSignal, signalName } from '../../src/config/signal.ts';

it.each([
  ['SIGINT', 2, 'SIGINT'],
  ['quit', 3, 'SIGQUIT'],
  ['28', 28, 'SIGWINCH'],
  ['SIGRTMIN', 34, 'SIGRTMIN+0'],
  ['SIGRTMIN+3', 37, 'SIGRTMIN+3'],
  ['RTMAX-1', 63, 'SIGRTMIN+29'],
])('reads the signal %s', (text, number, name) => {
  expect([parseStopSignal(text), signalName(number), parseStopSignal(name)]).toEqual([number, name, number]);
});

it.each(['', '0', '32', '65', 'SIGSTOP', '19', 'SIGRTMIN+31', 'SIGRTMAX-31', 'SIG2', '-2', 'gently'])(
  'refuses %j as a stop signal',
  (text) => expect(parseStopSignal(text)).toBeNull(),
);
