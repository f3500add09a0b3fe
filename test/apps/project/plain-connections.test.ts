import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { Release } from '../../../src/apps/model/release.ts';
import { writeArchive } from './oci-archive.ts';
import { build, folder, useProjectFolder } from './project-folder.ts';

useProjectFolder();

const plain = `postgresql://postgres:\${DB_PASSWORD:url}@db:5432/app`;

async function built(keys: string, serving?: Partial<Release>) {
  await writeArchive(join(folder, 'app.tar'), { Cmd: ['server'] }, [
    { name: 'bin/server', mode: 0o755, content: 'mod\tshop\t(devel)\t\ndep\tgithub.com/lib/pq\tv1.10.9\th1:x\n' },
    { name: 'bin/start', mode: 0o755, content: '#!/bin/sh\nother\nexec server\n' },
    { name: 'bin/mixed', mode: 0o755, content: '#!/bin/sh\nserver\nexec other\n' },
    ...['sh', 'other', 'postgres'].map((name) => ({ name: `bin/${name}`, mode: 0o755, content: 'x' })),
  ]);
  const manifest = `image: ./app.tar\ndatabases: {db: {image: ./app.tar, engine: "postgres:17", run: postgres}}\n${keys}`;
  const { content, plan } = await build(manifest, [], serving && { serving: serving as Release });
  expect(plan.join('\n')).toContain(content.processes.web?.environTemplates?.DATABASE_URL);
  return content;
}

describe('the URL of a PostgreSQL of the app', () => {
  it('turns TLS off only for a program with the driver lib/pq', async () => {
    const other = 'OTHER: "postgresql://db.example.test/x"';
    const { processes, prepare } = await built(
      `environ: {${other}}\nprepare: other && server migrate\nprocesses: {worker: {run: other}}`,
    );
    expect([processes.web, prepare, processes.worker].map((each) => each?.environTemplates)).toEqual([
      { DATABASE_URL: `${plain}?sslmode=disable&application_name=web` },
      { DATABASE_URL: `${plain}?sslmode=disable&application_name=prepare` },
      { DATABASE_URL: plain },
    ]);
  });

  it('turns it off for a script that ends with such a program', async () => {
    const { processes } = await built('run: start\nprocesses: {worker: {run: mixed}}');
    expect([processes.web, processes.worker].map((each) => each?.environTemplates?.DATABASE_URL)).toEqual([
      `${plain}?sslmode=disable&application_name=web`,
      plain,
    ]);
  });

  it('can be extended, and given another name', async () => {
    const { processes } = await built(
      `environ: {DATABASE_URL: "\${DATABASE_URL}?a=1"}\nprocesses: {worker: {run: other, environ: {DIRECT_URL: "\${DATABASE_URL}"}}}`,
    );
    expect([processes.web?.environTemplates, processes.worker?.environTemplates, processes.worker?.references]).toEqual(
      [
        { DATABASE_URL: `${plain}?a=1&sslmode=disable` },
        { DATABASE_URL: `${plain}?a=1`, DIRECT_URL: plain },
        { DATABASE_URL: ['DB_PASSWORD'], DIRECT_URL: ['DB_PASSWORD'] },
      ],
    );
  });

  it('stays as it is for a program that sets the mode, or that serves with it', async () => {
    const before = await built('environ: {PGSSLMODE: disable}');
    const after = await built('', before);
    for (const { processes } of [before, after])
      expect(processes.web?.environTemplates).toEqual({ DATABASE_URL: plain });
  });
});
