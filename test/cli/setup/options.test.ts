import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { candidates } from '../../../src/cli/host/setup/addresses.ts';
import { type AgentConfig, readAgentConfig, serviceWords } from '../../../src/cli/host/setup/agent-config.ts';
import { nextSteps } from '../../../src/cli/host/setup/next-steps.ts';
import { withOptions } from '../../../src/cli/host/setup/options-text.ts';
import { configuredPlacement, missingOptions } from '../../../src/cli/host/setup/wanted-options.ts';
import { writtenOptions } from '../../../src/cli/host/setup/written-options.ts';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'setup-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

function configOf(text: string, service = ''): AgentConfig {
  writeFileSync(join(folder, 'verwalter.yaml'), text);
  writeFileSync(join(folder, 'default'), `STELLWERK_AGENT_OPTIONS="--config-dir ${folder} ${service}"\n`);
  return readAgentConfig(join(folder, 'default'));
}

const address = '10.0.0.2';
const welcome = {
  options: { port: 8380, 'cluster-name': 'default', network: 'lan' },
  join: ['10.0.0.1:8380', '10.0.0.3:8380'],
};

describe('the options of a host', () => {
  it('are complete after the first run, for a new cluster and for a joining host', () => {
    for (const wanted of [
      { address, welcome: null },
      { address, welcome },
    ]) {
      const text = withOptions('', missingOptions(configOf(''), wanted));
      const config = configOf(text);
      expect(missingOptions(config, wanted)).toEqual({});
      expect(config.options).toMatchObject({ host: address, bindLocalhost: true, readAccess: 'token' });
    }
    expect(configOf(withOptions('', missingOptions(configOf(''), { address, welcome }))).options).toMatchObject({
      port: 8380,
      join: [
        { kind: 'address', addr: '10.0.0.1:8380' },
        { kind: 'address', addr: '10.0.0.3:8380' },
      ],
    });
  });

  it('stay if they are set', () => {
    const text = 'host: 10.0.0.2\ncluster_key_file: /srv/key\nread-access: local\njoin: web1:8379\n';
    expect(missingOptions(configOf(text), { address, welcome: null })).toEqual({
      'token-file': writtenOptions['token-file'],
      'bind-localhost': 'true',
      'peer-tls': 'required',
    });
    const upgraded = { ...welcome, options: { ...welcome.options, 'peer-tls': 'auto' } };
    expect(missingOptions(configOf(text), { address, welcome: upgraded })).not.toHaveProperty('peer-tls');
    expect(missingOptions(configOf(text), { address, welcome })).toMatchObject({
      join: ['web1:8379', ...welcome.join],
    });
  });

  it('change if other hosts could not reach this one', () => {
    expect(configuredPlacement(configOf(''))).toBeNull();
    expect(configuredPlacement(configOf('host: 10.0.0.2\n'))).toEqual({ host: '10.0.0.2', advertise: null });
    const behindNat = withOptions('', missingOptions(configOf(''), { address, advertise: '192.0.2.2', welcome: null }));
    expect(configuredPlacement(configOf(behindNat))).toEqual({ host: address, advertise: '192.0.2.2' });
    expect(withOptions(behindNat, missingOptions(configOf(behindNat), { address, welcome: null }))).not.toContain(
      'advertise',
    );
    const missing = missingOptions(configOf('host: 127.0.0.1\n'), { address, welcome: null });
    expect(withOptions('host: 127.0.0.1 # only here\n', missing)).toMatch(/^host: 10\.0\.0\.2/);
  });

  it('cannot be set if those of the service take precedence', () => {
    expect(() => missingOptions(configOf('', '--host 127.0.0.1'), { address, welcome: null })).toThrow(
      '/etc/default/stellwerk-agent sets --host',
    );
    expect(() => configOf('', '--port many')).toThrow('port is a whole number');
    expect(() => configOf('prot: 8379\n')).toThrow('verwalter.yaml:1');
  });
});

describe('the text of verwalter.yaml', () => {
  it('keeps comments, order and other options', () => {
    const text =
      '# Our cluster\nlabel: [role=web, disk=ssd]   # for queries\n\nlog-keep: "30 days, 1 GiB"\nuse_sudo: true\n';
    const changed = withOptions(text, { host: '10.0.0.2', 'use-sudo': 'false', join: ['10.0.0.1:8379'] });
    expect(changed).toBe(
      '# Our cluster\nlabel: [role=web, disk=ssd] # for queries\n\nlog-keep: "30 days, 1 GiB"\nuse_sudo: false\nhost: 10.0.0.2\njoin:\n  - 10.0.0.1:8379\n',
    );
  });

  it('begins with an empty file, and with one that has only comments', () => {
    expect(withOptions('', { port: '8380' })).toBe('port: 8380\n');
    expect(withOptions('# nothing yet\n', { port: '8380' })).toBe('# nothing yet\n\nport: 8380\n');
    expect(withOptions('a: 1\n', {})).toBe('a: 1\n');
  });
});

describe('the options of the service', () => {
  it.each([
    ['', []],
    ['# STELLWERK_AGENT_OPTIONS="--port 1"\n', []],
    ['STELLWERK_AGENT_OPTIONS="--port 8380  --use-sudo"\n', ['--port', '8380', '--use-sudo']],
    ["STELLWERK_AGENT_OPTIONS='--a'\nSTELLWERK_AGENT_OPTIONS=--b\n", ['--b']],
  ])('%j', (text, words) => expect(serviceWords(text)).toEqual(words));
});

describe('the address of a host', () => {
  const all = (...pairs: readonly (readonly [string, string])[]) =>
    candidates(pairs.map(([name, ip]) => ({ interface: name, ip }))).map(({ ip }) => ip);

  it('is one that other hosts can reach', () => {
    expect(all(['lo', '127.0.0.1'], ['eth0', '10.0.0.1'], ['eth0', 'fe80::1'], ['docker0', '172.17.0.1'])).toEqual([
      '10.0.0.1',
    ]);
    expect(all(['lo', '127.0.0.1'])).toEqual([]);
    expect(all(['eth0', '2001:db8::1'], ['docker0', '172.17.0.1'])).toEqual(['2001:db8::1']);
  });

  it('is in a private network, if there is one', () => {
    expect(all(['eth0', '192.0.2.1'], ['eth1', '10.0.0.1'])).toEqual(['10.0.0.1', '192.0.2.1']);
  });
});

describe('the list of next steps', () => {
  const place = { address: '10.0.0.1', port: 8379 };

  const fine = { hasJoined: false, router: { http: 80, https: 443 }, problems: [] };
  const alone = { self: 'web1', hosts: ['web1'], leader: 'web1' };

  it('names commands, and ports only from the second host on', () => {
    const text = nextSteps(alone, place, fine);
    expect(text).not.toContain('TCP');
    const second = nextSteps({ ...alone, hosts: ['web1', 'web2'] }, place, { ...fine, hasJoined: true });
    expect(second).toContain('TCP 8379, UDP 8379 and TCP 8381');
    expect(text).toMatch(
      /^web1 runs apps, and answers on ports 80 and 443.\n.* --join 10.0.0.1 .*\n.* stellwerk users add /,
    );
    expect(nextSteps(alone, { ...place, port: 8380 }, fine)).toContain('--join 10.0.0.1:8380 ');
  });

  it('suggests a third host after the second', () => {
    const text = nextSteps({ self: 'web2', hosts: ['web1', 'web2'], leader: 'web1' }, place, {
      ...fine,
      hasJoined: true,
    });
    expect(text).toMatch(/^web2 has joined: 2 hosts\.\n.*\nWith two hosts, losing either one/);
    expect(nextSteps({ ...alone, hosts: ['web1', 'web2', 'web3'] }, place, { ...fine, router: undefined })).toBe(
      'The cluster has 3 hosts: web1, web2, web3. The leader is web1.\nweb1 runs apps, but has no router.\n',
    );
  });

  it.each([1, 2, 3])('omits the advice for %i hosts in a setup through ssh', (count) => {
    const state = { ...alone, hosts: ['web1', 'web2', 'web3'].slice(0, count) };
    expect(nextSteps(state, place, { ...fine, isRemote: true })).toBe(
      'web1 runs apps, and answers on ports 80 and 443.\n',
    );
  });

  it('says why a host runs no apps', () => {
    const problems = [{ feature: 'doors', available: false, detail: 'no nf_tables', fix: 'another kernel' }];
    expect(nextSteps(alone, place, { ...fine, problems })).toMatch(
      /but runs no apps.*warning: no nf_tables\n {2}fix: another/s,
    );
  });
});
