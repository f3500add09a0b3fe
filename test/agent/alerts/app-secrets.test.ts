import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { Alert } from '../../../src/agent/problems/alert.ts';
import type { AppsState } from '../../../src/apps/model/state.ts';
import { secretMask } from '../../../src/base/secret-mask.ts';
import { maskedAlert, secretsOfApp } from '../../../src/features/alerts/agent/app-secrets.ts';
import { AppSeals } from '../../../src/features/sites/standby/seals.ts';
import { generateKey, privateKeyText } from '../../../src/ssh/private-key.ts';
import { scratchFolder } from '../../support/scratch.ts';

const key = 'sk_live_4711/"x y"+0123456789';

it.each([
  [key, `Bearer ${key}.`, 'Bearer ***.'],
  [key, JSON.stringify({ key }), '{"key":"***"}'],
  [key, `/pay/${encodeURIComponent(key)}`, '/pay/***'],
  [key, `${key.slice(0, 15)}…`, '***…'],
  ['first line of a key\nlast=', 'last=', '***'],
  ['postgres://shop:p%40ss1@db/shop', 'wrong password p@ss1', 'wrong password ***'],
  ['1', 'exit code 1', 'exit code 1'],
])('the value %j is masked in %j', (value, text, expected) => {
  expect(secretMask([value])(text)).toBe(expected);
});

it.each(['a', 'ab', 'abc'])('a password is masked in the Basic header of the user %s', (user) => {
  expect(secretMask([key])(`Basic ${btoa(`${user}:${key}`)}`)).toMatch(/^Basic \w{0,8}\*\*\*[\w=]{0,4}$/);
});

it('the start of a value is masked where a line was cut', () => {
  expect(secretMask(['hunter22'])('password hunte', true)).toBe('password ***');
});

function shop() {
  const { dir, remove } = scratchFolder('secrets-');
  onTestFinished(remove);
  const keyFile = join(dir, 'secrets.key');
  writeFileSync(keyFile, privateKeyText(generateKey()), { mode: 0o600 });
  const seal = (value: string): string => new AppSeals(keyFile, 'shop').seal(value);
  const web = {
    sealed: { SMTP: seal('of-env-file'), DB: seal('shop') },
    sealedWords: { word: seal('of-argument') },
    secretFiles: { '/a': { sealed: seal(btoa('of-file')), base64: true } },
  };
  const r1 = { secrets: { DB_PASSWORD: seal('of-database') }, processes: { web }, jobs: {} };
  const state = { apps: { shop: { name: 'shop', specs: { r1 } } } } as unknown as AppsState;
  const text = 'of-env-file of-argument of-file of-database of-record';
  const alert = { message: `shop: ${text}`, advice: text, output: [text], symptoms: [text], labels: { text } };
  const masked = (file: string) =>
    maskedAlert(alert as unknown as Alert, secretsOfApp(state, 'shop', [seal('of-record')], file));
  return { masked, keyFile };
}

it('an alert has no sealed value of its app, but keeps the name of the app', () => {
  const { masked, keyFile } = shop();
  const text = '*** *** *** *** ***';
  expect(masked(keyFile)).toEqual({
    message: `shop: ${text}`,
    advice: text,
    output: [text],
    symptoms: [text],
    labels: { text },
  });
});

it('a host that cannot open the values sends no output', () => {
  expect(shop().masked('/nonexistent').output).toEqual([]);
});
