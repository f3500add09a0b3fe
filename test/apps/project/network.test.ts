import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { writeArchive } from './oci-archive.ts';
import { build, folder, useProjectFolder } from './project-folder.ts';

useProjectFolder();

async function built(manifest: string) {
  const config = { Cmd: ['/bin/sleep'], Env: [`OF_IMAGE=\${DB_HOST}`] };
  await writeArchive(join(folder, 'image.tar'), config, [{ name: 'bin/sleep', mode: 0o755, content: 'x' }]);
  return build(`image: ./image.tar\n${manifest}`);
}

describe('the address of a process in environ', () => {
  const manifest = (variables: string) => `environ: {${variables}}\nprocesses: {db: {}}`;

  it('is left to the scheduler, unlike other references and the variables of the image', async () => {
    const { content } = await built(manifest(`URL: "pg://\${DB_HOST}/\${NAME}", OTHER: "\${MAIL_HOST} $DB_HOST"`));
    expect(content.processes.web?.environTemplates).toEqual({ URL: `pg://\${DB_HOST}/\${NAME}` });
  });

  it('is the value that the user has given it', async () => {
    const { content } = await built(manifest(`URL: "\${DB_HOST}:\${DB_PORT}", DB_HOST: pg.example.com`));
    expect(content.processes.web?.environTemplates).toEqual({ URL: `pg.example.com:\${DB_PORT}` });
  });
});

it.each([
  ['publish: 22000', /stellwerk.yaml:2:.*use the ports 20000 to 24999 among themselves/],
  ['publish: "2222:22"\nprocesses: {git: {publish: 2222}}', /2222\/tcp is published by web and by git/],
])('refuses %j', async (manifest, message) => {
  await expect(built(manifest)).rejects.toThrow(message);
});
