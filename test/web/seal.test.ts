import { expect, it } from 'vitest';
import { openSecret } from '../../src/lithos/secrets/secret.ts';
import { generateKey } from '../../src/ssh/private-key.ts';
import { publicKeyLine } from '../../src/ssh/public-key.ts';
import { sealForApp } from '../../web/src/apps/seal.ts';

it.each(['plain', 'a:b\nçü €', 'x'.repeat(16 * 1024)])(
  'the hosts open the secret %# that a page has sealed',
  (secret) => {
    const key = generateKey();
    const wire = sealForApp(`${publicKeyLine(key.publicKey)} a comment`, 'shop', secret);
    expect(openSecret([wire], [key], ['shop'])).toEqual({ secret });
    expect(openSecret([wire], [key], ['blog'])).toHaveProperty('reasons');
  },
);
