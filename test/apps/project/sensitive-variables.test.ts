import { expect, it } from 'vitest';
import { isCredential, outsideServer } from '../../../src/apps/project/stages/sensitive.ts';

/** `%` stands for a dollar sign. */
const parts = (line: string) => [line.split('=', 1)[0]!, line.replace(/^[^=]*=/, '').replaceAll('%', '$')] as const;

it.each([
  ['DATABASE_URL=http://198.51.100.7:8000/?production', '198.51.100.7'],
  ['A=postgres://app:p@ss@DB.example.test/app', 'db.example.test'],
  ['A=postgres://app:%{PASSWORD}@db.corp:5432', 'db.corp'],
  ['A=jdbc:mysql://db.corp/app', 'db.corp'],
  ['A=redis://[2001:db8::1]:6379', '2001:db8::1'],
  ['A=2001:db8::1', '2001:db8::1'],
  ['A=host=db.corp user=app', 'db.corp'],
  ['A=Server=tcp:db.corp,1433;Database=app', 'db.corp'],
  ['A=app:pw@tcp(db.corp:3306)/app', 'db.corp'],
  ['A=kafka:9092,kafka-2.corp:9092', 'kafka-2.corp'],
  ['A={"mail": "smtp.example.com"}', 'smtp.example.com'],
  ['A=10.0.3.7', '10.0.3.7'],
  ['PGHOST=db.corp', 'db.corp'],
  ['SMTP_SERVER=mail.example.test', 'mail.example.test'],
])('%s names an outside server', (line, server) => {
  expect(outsideServer(...parts(line))).toBe(server);
});

it.each([
  'A=postgres://app:pw@db:5432/app',
  'A=http://localhost:3000',
  'A=http://127.0.0.1',
  'A=sqlite:///data/app.db',
  'A=file://./app.db',
  'A=https://%{STELLWERK_DOMAIN}/callback',
  'A=log://',
  'HOST=0.0.0.0',
  'HOST=::',
  'PGHOST=db',
  'MAIL_FROM=shop@example.com',
  'DJANGO_SETTINGS_MODULE=config.settings.dev',
  'FLASK_APP=app.main:create',
  'APP_VERSION=1.2.3.4',
  'TRUSTED_PROXIES=10.0.0.0/8',
  'A=12:30',
])('%s names none', (line) => {
  expect(outsideServer(...parts(line))).toBeUndefined();
});

it('recognises credentials by their names, and in URLs', () => {
  const are = (...lines: string[]) => new Set(lines.map((line) => isCredential(...parts(line))));
  expect(are('PAYMENT_KEY=a', 'PGPASSWORD=a', 'ADMIN_PW=a', 'A=postgres://app:pw@db')).toEqual(new Set([true]));
  expect(are('TZ=UTC', 'API_KEY=', 'AUTH_ENABLED=true', 'NEXT_PUBLIC_KEY=a', 'KEYBOARD=de')).toEqual(new Set([false]));
});
