import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { hostsObstacle } from '../../support/cluster/cluster.ts';
import { Network } from '../../support/network.ts';
import { skipped } from '../../support/skipped.ts';
import { until } from '../../support/until.ts';
import { launch, noBrowser, openPage } from '../../web/browser.ts';

const what = 'the browser of the tests';
const obstacle = hostsObstacle();

it.skipIf(noBrowser(what) || skipped(obstacle === null, what, obstacle ?? ''))(
  'the browser keeps its pending requests while another test changes the addresses of the machine',
  async () => {
    const held: ServerResponse[] = [];
    let isHolding = false;
    const server = createServer((_, response) => (isHolding ? held.push(response) : response.end('ok')));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    const browser = await launch();
    onTestFinished(() => browser.close());
    const { page, complaints } = await openPage(browser, `http://127.0.0.1:${(server.address() as AddressInfo).port}/`);

    // Chromium opens six connections to a server. The other requests wait for one.
    isHolding = true;
    const fetched = page.evaluate(() =>
      Promise.all(Array.from({ length: 8 }, (_, index) => fetch(`/${index}`).then(({ status }) => status, String))),
    );
    await until(() => held.length === 6);
    new Network(0).remove();
    await sleep(500);
    isHolding = false;
    for (const response of held) response.end();
    expect(await fetched).toEqual(Array(8).fill(200));
    expect(complaints).toEqual([]);
  },
);
