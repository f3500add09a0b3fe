import { expect, it, onTestFinished } from 'vitest';
import { type RenderHost, renderHost } from './render-host.ts';

it('expands machine metadata in commands, which a schedule cannot override', async () => {
  const host: RenderHost = renderHost({ machine: () => ({ paths: { out: host.root } }) });
  onTestFinished(host.remove);
  host.put('config/templates/t/conf.hbs', 'text');
  host.commands('commands:\n- !Copy { dest: "{{ machine.paths.out }}/copy" }\n');
  await host.render({ machine: { paths: { out: `${host.root}/other` } } });
  expect(host.get('copy')).toBe('text');

  host.commands('commands:\n- !Copy { dest: "./{{ machine.paths.typo }}copy" }\n');
  expect((await host.render({})).roles[0]?.error).toContain('{{ machine.paths.typo }}: machine/ has no such text');
});
