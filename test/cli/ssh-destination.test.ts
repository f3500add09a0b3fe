import { expect, it } from 'vitest';
import { sshDestination } from '../../src/client/ssh.ts';

it.each([
  ['ssh://deploy@web1:2222', ['ssh://deploy@web1:2222']],
  ['ssh://deploy@[2001:db8::1]', ['deploy@2001:db8::1']],
  ['ssh://[2001:db8::1]:2222', ['-p', '2222', '2001:db8::1']],
])('names %s in a form that ssh accepts', (target, words) => {
  expect(sshDestination(target)).toEqual(words);
});
