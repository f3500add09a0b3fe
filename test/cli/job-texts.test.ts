import { describe, expect, it } from 'vitest';
import type { AppView, JobView } from '../../src/apps/model/api.ts';
import { parseName } from '../../src/cli/apps/jobs/select.ts';
import { nextText } from '../../src/cli/apps/jobs/text.ts';
import { mistakenName } from '../../src/cli/cluster/containers/exec-command.ts';

const at = (day: number, hour: number): number => new Date(2026, 0, day, hour).getTime();
const job: JobView = { name: 'report', at: '0 * * * *', running: false, next: null, last: null };

describe('the commands for jobs', () => {
  it.each([
    [{ next: at(10, 13) }, 'next 13:00'],
    [{ next: at(11, 2) }, 'next 2026-01-11 02:00'],
    [{ next: at(10, 11) }, 'due since 11:00'],
    [{ next: at(10, 13), due: at(10, 11) }, 'due since 11:00, next 13:00'],
    [{ suspended: { by: 'anna', since: at(9, 18) } }, 'suspended by anna since 2026-01-09 18:00'],
  ])('describe the start of %j', (more, text) => {
    expect(nextText({ ...job, ...more }, at(10, 12))).toBe(text);
  });

  it('read the name of a job in one word or in two', () => {
    expect([['shop/report.17'], ['shop', 'report.17']].map(parseName)).toEqual(
      Array(2).fill({ app: 'shop', job: 'report', run: 17 }),
    );
    expect(parseName(['report'])).toEqual({ job: 'report' });
    for (const word of ['shop/', 'a/b/c', 'report.x', '../x'])
      expect(() => parseName([word])).toThrow('expected APP/JOB');
  });
});

describe('a missing program', () => {
  const shop = { name: 'shop', processes: [{ name: 'db' }], jobs: [job] } as unknown as AppView;
  const hint = (...argv: string[]) => mistakenName(`execve: ${argv[0]}: No such file or directory`, shop, argv);

  it('leads to the right command if it has the name of a process or job', () => {
    expect(hint('db', 'psql', '-l')).toMatch(/stellwerk exec shop\/db psql -l$/);
    expect(hint('db.0', 'sh', '-c', 'a b')).toMatch(/stellwerk exec shop\/db.0 PROGRAM$/);
    expect(hint('report')).toMatch(/stellwerk jobs run shop\/report$/);
    expect(hint('psql')).toBe('');
  });
});
