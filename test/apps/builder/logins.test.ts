import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { projectAt } from '../../../src/apps/project/locate.ts';
import { imagesInDockerfile, loginsOf } from '../../../src/features/builder/source/logins.ts';
import { parseReference } from '../../../src/oci/reference.ts';
import { findLogin } from '../../../src/oci/registry/credentials.ts';
import { folder, top, useProjectFolder, write } from '../project/project-folder.ts';

useProjectFolder();

it('finds the images of a Dockerfile, with the values of its arguments', () => {
  const text = `ARG REGISTRY=a.test TAG
    from --platform=linux/amd64 \\\n  $REGISTRY/base:\${TAG:-1} AS build
    COPY --from=b.test/tools /x /x
    RUN --mount=type=bind,from=c.test/data,target=/d curl https://d.test/file`;
  expect(imagesInDockerfile(text, new Map([['REGISTRY', 'e.test']]))).toEqual([
    'e.test/base:1',
    'b.test/tools',
    'c.test/data',
  ]);
});

it('sends only the logins for the images of the project, and each only for its repository', () => {
  const auths = {
    'a.test': { auth: btoa('a:1') },
    'b.test': { auth: btoa('b:2') },
    'https://index.docker.io/v1/': { identitytoken: 'hub' },
  };
  const env = { REGISTRY_AUTH_FILE: join(top, 'auth.json') };
  writeFileSync(env.REGISTRY_AUTH_FILE, JSON.stringify({ auths }));
  write({ Dockerfile: 'FROM debian\nFROM a.test/team/base\nCOPY --from=team/tools /x /x\n' });
  writeFileSync(env.REGISTRY_AUTH_FILE, JSON.stringify({ auths: loginsOf([projectAt(folder)], env) }));
  const hasLogin = (image: string) => {
    const { host, repository } = parseReference(image) as never;
    return findLogin(host, repository, env) !== null;
  };
  expect(['a.test/team/base', 'team/tools', 'a.test/other', 'b.test/base', 'debian'].filter(hasLogin)).toEqual([
    'a.test/team/base',
    'team/tools',
  ]);
});

it('sends the login for an image of vagga.yaml in a flow sequence', () => {
  const env = { REGISTRY_AUTH_FILE: join(top, 'auth.json') };
  writeFileSync(env.REGISTRY_AUTH_FILE, JSON.stringify({ auths: { 'a.test': { auth: btoa('a:1') } } }));
  write({
    'vagga.yaml': `containers: {app: {setup: [!OciImage a.test/team/base:1]}}
commands: {run: !Command {container: app, run: serve}}`,
  });
  expect(Object.keys(loginsOf([projectAt(folder)], env))).toEqual(['a.test/team/base']);
});
