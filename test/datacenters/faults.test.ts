// What must not happen however long a fault lasts. The numbers are the rows of test/acceptance/datacenters.md.
import { describe, expect, test } from 'vitest';
import { datacenterFindings } from '../../src/features/sites/problems/links.ts';
import { SimulatedSites } from './simulated-sites.ts';

const bothWays = [
  ['fra', 'ams'],
  ['ams', 'fra'],
] as const;

describe('linked sites', () => {
  test('13: take nothing over from a site without a majority of agents', () => {
    const sites = new SimulatedSites('fra', 'ams');
    const [fra, ams] = [sites.site('fra'), sites.site('ams')];
    const follower = ams.world.nodes.find((node) => node !== ams.leader()?.[0]);
    for (const node of ams.world.nodes) if (node !== follower) ams.crash(node, true);
    sites.pass(180, () => expect(fra.running()).toBe(6));
    expect(sites.sees('fra', 'ams')).toMatchObject({ state: 'leaderless', lost: false });
  });

  test('14: take nothing over after a cut link, for as long as a third site is a witness', () => {
    const sites = new SimulatedSites('fra', 'ams', 'nyc');
    sites.fault = (...ends) => ({ isCut: !ends.includes('nyc') });
    sites.pass(180);
    for (const [site, other] of bothWays) {
      expect(sites.sees(site, other)).toMatchObject({ state: 'silent', lost: false });
      const findings = datacenterFindings({ datacenters: sites.view(site), nowMs: 0 });
      expect(findings.map(({ message }) => message).join()).toContain('still heard by nyc');
    }
    sites.fault = () => ({ isCut: true });
    sites.pass(60);
    for (const [site, other] of bothWays) expect(sites.sees(site, other)?.lost).toBe(true);
  });

  test('15: stop no lent instance and ask for none twice when the borrower gets another leader', () => {
    const sites = new SimulatedSites('fra', 'ams');
    const [fra, ams] = [sites.site('fra'), sites.site('ams')];
    sites.wanted.fra = 24;
    sites.pass(60);
    const [leader] = fra.leader() ?? [];
    if (leader === undefined) throw new Error('fra has no leader');
    fra.crash(leader, true);
    sites.pass(120, () => expect([sites.view('ams').deals[0]?.asked, ams.running()]).toEqual([6, 12]));
    expect(sites.view('fra').deals).toMatchObject([{ asked: 6, granted: 6 }]);
  });

  test('16: are never silent during ten minutes of 5 % loss, and answer requests', () => {
    const sites = new SimulatedSites('fra', 'ams');
    const silences = () => bothWays.map(([site, other]) => sites.sees(site, other)?.link?.silences);
    const before = silences();
    sites.fault = () => ({ loss: 0.05 });
    sites.wanted.fra = 20;
    sites.pass(60);
    expect(sites.view('fra').deals).toMatchObject([{ granted: 2 }]);
    sites.wanted.fra = 6;
    sites.pass(540);
    expect(sites.view('fra').deals).toEqual([]);
    expect(silences()).toEqual(before);
  });
});
