import { expect, it } from 'vitest';
import type { Overview } from '../../../src/agent/overview/api.ts';
import { isPage, type Problem, readProblems } from '../../../src/agent/problems/model/problem.ts';
import { pageOf } from '../../../src/agent/problems/pages.ts';
import { pagesOf } from '../../../web/src/cluster/problem-page.ts';

const overview = {
  self: 'a',
  nodes: [
    { id: 'a', hostname: 'web1', addr: '10.0.0.1:8379', reachable: true },
    { id: 'b', hostname: 'db1', addr: '10.0.0.2:8379', reachable: true },
    { id: 'c', hostname: 'db2', addr: '10.0.0.3:8379', reachable: false },
  ],
} as unknown as Overview;

function problemOf(part: Partial<Problem>): Problem {
  const [problem] = readProblems([{ message: '', since: 0, host: 'web1', ...part }]) as [Problem];
  return { ...problem, page: part.page ?? pageOf(problem) };
}
/** Without the last link, which leads to the events. */
const linksOf = (problem: Problem) =>
  pagesOf(problem, overview, ({ addr }, href) => `http://${addr}${href}`).slice(0, -1);

it.each<[string, Partial<Problem>, string, string]>([
  ['node-gone', { host: 'db2' }, '/local/peers', 'Peers'],
  ['clock-difference', {}, '/local/peers', 'Peers'],
  ['machine-id-twice', { host: null }, '/local/peers', 'Peers'],
  ['no-leader', { host: null }, '/election', 'Election'],
  ['schedule-held', { host: null }, '/roles', 'Decide'],
  ['scheduler-note', { role: 'shop' }, '/why', 'Why'],
  ['datacenter-silent', { host: null }, '/datacenters', 'Sites'],
  ['alert-config-error', {}, '/alerts', 'Alerts'],
  ['instance-failing', { role: 's', instance: 's/web.0' }, '/container-log?name=s%2Fweb.0&host=web1', 'Log'],
  ['instance-failing', { app: 'shop', instance: 'app@shop/web.0' }, '/app?name=shop', 'App shop'],
])('a notification and the web UI lead to the same page for %s', (kind, part, href, title) => {
  const problem = problemOf({ kind, ...part });
  expect([problem.page, linksOf(problem)[0]]).toEqual([href, { href, title }]);
});

it('the web UI opens the page of a host on that host, if it answers', () => {
  const hrefs = ['web1', 'db1', 'db2'].map((host) => linksOf(problemOf({ kind: 'disk-full', host }))[0]?.href);
  expect(hrefs).toEqual(['/local/status', 'http://10.0.0.2:8379/local/status', undefined]);
});

it('the web UI also links the role of a problem', () => {
  expect(linksOf(problemOf({ kind: 'render-failed', host: 'db1', role: 'shop' }))).toEqual([
    { href: 'http://10.0.0.2:8379/logs?role=shop', title: 'Render log' },
    { href: '/role?name=shop', title: 'Role shop' },
  ]);
});

it('an unknown kind leads to the page that its host names, or else to its host', () => {
  expect(linksOf(problemOf({ kind: 'newer', page: '/images' }))).toEqual([{ href: '/images', title: 'Details' }]);
  expect(problemOf({ kind: 'constructor' }).page).toBe('/on/web1/local/status');
});

it('the page of a problem is on a host that answers, and never on another site', () => {
  const pages = ['disk-full', 'node-gone'].map((kind) => pageOf({ kind, app: null, host: 'db1' }));
  expect(pages).toEqual(['/on/db1/local/status', '/local/peers']);
  expect([...pages, '//example.com', '/\\example.com', 'https://example.com'].filter(isPage)).toEqual(pages);
});
