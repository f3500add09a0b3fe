import { describe, expect, it } from 'vitest';
import { Pair } from '../../apps/standby/pair.ts';
import { modelCommands } from '../../support/model-commands.ts';

/** The commands go to ams, which is the standby for the app shop of fra. */
async function start() {
  const pair = await new Pair().start();
  const { ams } = pair;
  return modelCommands(ams, { step: (button) => pair.tick(ams, button), standbys: () => ams.standbys() });
}

describe('a standby', () => {
  it.each(['deploy', 'apps start shop', 'apps remove shop', 'secrets set PGPASSWORD'])('refuses %s', async (line) => {
    const { run, project } = await start();
    const cwd = project('shop', { 'stellwerk.yaml': 'standby: ams\n' });
    expect(await run(line, { cwd, input: 'x' })).toMatchObject({ code: 1, stderr: expect.stringContaining('standby') });
  });

  it('is marked in the list of apps', async () => {
    const { exits } = await start();
    expect(await exits(0, 'apps')).toMatch(/^shop .* standby/m);
  });
});
