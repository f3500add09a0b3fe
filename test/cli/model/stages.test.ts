import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { writeArchive } from '../../apps/project/oci-archive.ts';
import { ModelCluster } from '../../support/model-cluster.ts';
import { modelCommands } from '../../support/model-commands.ts';

const compose = `services:
  web:
    image: ./image.tar
    ports: ["8000:8000"]
    environment: {PGPASSWORD: "\${PASSWORD}"}
`;

/** Deploys v1 to production, and v2 to the stage staging. */
async function start() {
  const commands = await modelCommands(new ModelCluster(1), { people: { previews: 'act:shop_' } });
  const cwd = commands.folder('shop', {
    'compose.yaml': compose,
    '.env': 'PASSWORD=correct-horse\n',
    'stellwerk.yaml':
      'http: shop.example.test\ntls: off\ninstances: 1\nstages: {"*": {compose: {env-files: stage.env}}}\n',
    'stage.env': 'PASSWORD=of-stages\n',
  });
  for (const [content, line] of Object.entries({ v1: 'deploy', v2: 'deploy --stage staging' })) {
    await writeArchive(join(cwd, 'image.tar'), { Cmd: ['/server'] }, [{ name: 'server', mode: 0o755, content }]);
    await commands.exits(0, line, { cwd });
  }
  return { ...commands, cwd };
}

describe('a stage', () => {
  it('that was deployed without an expiry gets none later', async () => {
    const { exits, app, cwd } = await start();
    expect(await exits(1, 'deploy --stage staging --expires 1h', { cwd })).toContain('without --expires');
    expect((await app('shop_staging')).expiresAt).toBeUndefined();
  });

  it('is all that a key for stages may touch', async () => {
    const { exits, cwd } = await start();
    const previews = { as: 'previews', cwd };
    await exits(0, 'deploy --stage pr-7', previews);
    for (const line of ['deploy', 'deploy --stage other --data-from shop', 'releases promote pr-7', 'apps remove shop'])
      expect(await exits(1, line, previews)).toContain('may act on shop_ only');
  });
});

describe('a promotion', () => {
  it('changes nothing when it is repeated', async () => {
    const { exits } = await start();
    await exits(0, 'releases promote staging --app shop');
    expect(await exits(0, 'releases promote staging --app shop --plan')).toContain('shop would keep r2');
    expect(await exits(0, 'releases promote staging --app shop')).toContain('Nothing has changed');
  });

  it('to a new stage needs values for the variables of the env file', async () => {
    const { exits, cwd } = await start();
    expect(await exits(1, 'releases promote staging qa', { cwd })).toContain('shop_qa has no value for PGPASSWORD');
    await exits(0, 'secrets import --stage qa', { cwd, input: 'PGPASSWORD=own\n' });
    await exits(0, 'releases promote staging qa', { cwd });
  });
});
