// The app of the story, which stores numbers in a managed PostgreSQL, and its visitors.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect } from 'vitest';
import { ensureText } from '../../src/apps/setup/files.ts';
import { publishImage } from '../long/guides-services.ts';
import { postgresImage, psqlImage } from '../support/stack-images.ts';
import { until } from '../support/until.ts';
import { floatingIp, ipOf, limitMs, type StoryHosts } from './story-hosts.ts';

export const volume = 'shop/db-17';
const domain = 'shop.apps.test';

const manifest = (durability?: string): string => `image: psql:17
run: sh serve.sh
files: [serve.sh, www]
port: 8080
tls: off
instances: 3
memory: 64Mi
check: { path: /, timeout: 1min }
update: { watch: 1s, ready-within: 5min }
databases: { db: ${durability ? `{ image: "postgres:17", durability: ${durability} }` : 'postgres:17'} }
`;

/** As the first process of a container, httpd would ignore the stop signal. */
const server = `trap exit TERM\nhttpd -f -p 8080 -h /work/www &\nwait\n`;

/** A POST stores the number in its query, and a GET lists all numbers. */
const orders = `#!/bin/sh
sql='SELECT id FROM orders ORDER BY id'
[ "$REQUEST_METHOD" = GET ] || sql="INSERT INTO orders VALUES ($QUERY_STRING)"
rows=$(/usr/local/bin/psql -XAtq -c "$sql" "$DATABASE_URL" 2>&1) || printf 'Status: 500 Error\\r\\n'
printf 'Content-Type: text/plain\\r\\n\\r\\n%s' "$rows"
`;

/** A line of story-visitors.mjs. */
export interface Visit {
  readonly ip: string;
  readonly sentAt: string;
  /** The number that it has posted. Null: it has asked for the page. */
  readonly order: number | null;
  /** Or the error of the connection. */
  readonly status: number | string;
  readonly body: string;
}

export class StoryShop {
  /** The numbers that the app has acknowledged. */
  orders: readonly number[] = [];
  #nextOrder = 1;
  readonly #hosts: StoryHosts;

  constructor(hosts: StoryHosts) {
    this.#hosts = hosts;
  }

  /** `postgresVersion`: that of this machine, whose programs the images have. */
  async create(postgresVersion: string): Promise<void> {
    const { laptop } = this.#hosts;
    publishImage(laptop, await postgresImage(postgresVersion, ['psql', 'pg_dump', 'pg_restore']));
    publishImage(laptop, await psqlImage(postgresVersion));
    const folder = join(laptop.root, 'home/anna/shop');
    ensureText(join(folder, 'serve.sh'), server);
    ensureText(join(folder, 'www/cgi-bin/orders'), orders, 0o755);
    await laptop.must('chown -R anna /home/anna/shop', { timeoutMs: limitMs });
  }

  async deploy(page: string, host: string, durability?: 'synchronous'): Promise<void> {
    ensureText(join(this.#hosts.laptop.root, 'home/anna/shop/stellwerk.yaml'), manifest(durability));
    const deploy = `stellwerk deploy --to ssh://deploy@${host}`;
    await this.#hosts.must('anna', `cd shop; printf ${page} > www/index.html; ${deploy}`);
  }

  /** The floating address, and that of each living host. */
  get ips(): readonly string[] {
    return [floatingIp, ...this.#hosts.living.map(ipOf)];
  }

  /** Throws unless the request succeeds. */
  ask(ip: string, path = '/', options = ''): Promise<string> {
    const curl = `curl --silent --show-error --fail-with-body ${options} --header 'Host: ${domain}' 'http://${ip}${path}'`;
    return this.#hosts.laptop.must(curl, { timeoutMs: limitMs });
  }

  async order(): Promise<void> {
    const order = this.#nextOrder++;
    await this.ask(floatingIp, `/cgi-bin/orders?${order}`, `--data ''`);
    this.orders = [...this.orders, order];
  }

  /** Expects exactly the acknowledged numbers at each address. */
  async expectOrders(): Promise<void> {
    for (const ip of this.ips) {
      const rows = (await this.ask(ip, '/cgi-bin/orders')).split('\n').filter((line) => line !== '');
      expect(rows.map(Number), `the orders at ${ip}`).toEqual(this.orders.toSorted((a, b) => a - b));
    }
  }

  /**
   * Expects that no request fails and no order is lost. Each address gets requests from before the work until it serves
   * `page` after the work.
   */
  async underRequests(page: string, work: () => Promise<unknown>): Promise<void> {
    const { ips } = this;
    const program = [process.execPath, join(import.meta.dirname, 'story-visitors.mjs')];
    const words = [`--target=${this.#hosts.laptop.pid}`, '--net', ...program, domain, `${this.#nextOrder}`, ...ips];
    const visitors = spawn('nsenter', words, { stdio: ['pipe', 'pipe', 'inherit'] });
    const closed = once(visitors, 'close');
    const visits: Visit[] = [];
    createInterface(visitors.stdout).on('line', (line) => visits.push(JSON.parse(line)));
    const expectNoFailure = (): void => expect(visits.filter(({ status }) => status !== 200)).toEqual([]);
    const untilEachHas = (what: string, matches: (visit: Visit) => boolean): Promise<unknown> => {
      const start = visits.length;
      const probe = (): boolean => {
        expectNoFailure();
        expect(visitors.exitCode, 'the exit code of the visitors').toBeNull();
        return ips.every((ip) => visits.slice(start).some((visit) => visit.ip === ip && matches(visit)));
      };
      return until(probe, { what: `${what} at each address`, limitMs, tell: () => visits.slice(-20) });
    };
    try {
      await untilEachHas('an order', ({ order }) => order !== null);
      await work();
      await Promise.all([
        untilEachHas(`the page ${page}`, ({ body }) => body === page),
        untilEachHas('a later order', ({ order }) => order !== null),
      ]);
    } finally {
      visitors.stdin.end();
      await closed;
    }
    expectNoFailure();
    this.orders = [...this.orders, ...visits.flatMap(({ order }) => order ?? [])];
    this.#nextOrder = Math.max(...this.orders) + 1;
    await this.expectOrders();
  }
}
