// The command `db load`, with a model cluster whose database container is a real server.
import { readdirSync } from 'node:fs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { startProgram } from '../../../src/cli/cluster/containers/cp/program.ts';
import { engines } from '../../../src/features/databases/engines.ts';
import { json, type Route } from '../../../src/http/route.ts';
import { freePort } from '../../support/free-port.ts';
import { ModelCluster, processOf, releaseOf } from '../../support/model-cluster.ts';
import { modelCommands } from '../../support/model-commands.ts';
import { installed, LocalServer } from './local-server.ts';

vi.mock('../../../src/cli/cluster/containers/cp/program.ts');

const operations: Route = {
  method: 'GET',
  path: '/v1/operations',
  access: 'read',
  summary: 'from the test',
  handle: async () => json({ operations: [] }),
};

describe.each(installed(...engines))('$title', (engine) => {
  it('gets no dump while it takes no connections', async () => {
    const server = new LocalServer(engine);
    onTestFinished(() => server.stop());
    await server.start();
    vi.mocked(startProgram).mockImplementation((_cluster, place, argv) => server.exec(place, argv));
    const model = new ModelCluster(1);
    const database = { engine: engine.name, version: '8', password: 'DB_PASSWORD' };
    const db = processOf('db', { volumes: ['db-8'], database, port: await freePort() });
    await model.round(model.upload(releaseOf('db', { processes: { db }, routes: [] })));
    for (let round = 0; round < 20; round++) await model.round();
    const { exits } = await modelCommands(model, { routes: [operations] });
    const load = () =>
      exits(1, 'db load shop/db --yes', { input: engine.family === 'redis' ? 'REDIS0009' : 'CREATE TABLE t (a int);' });

    expect(await load()).toMatch(
      /the input was not loaded: .*(?:Connection refused|does not listen).*\nThe data of shop\/db is unchanged\.\n$/s,
    );
    model.behave = () => ({ detail: 'has ended with code 1', cause: { code: 'crashed' } });
    await model.round();
    expect(await load()).toMatch(/stellwerk db shell shop\/db.*a load needs a running server/s);
    expect(readdirSync(server.folder).filter((name) => name.startsWith('stellwerk-'))).toEqual([]);
  });
});
