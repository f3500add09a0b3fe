export interface Bytes {
  readonly sent: number;
  readonly received: number;
}

const minuteMs = 60_000;
const none: Bytes = { sent: 0, received: 0 };

function sum(a: Bytes, b: Bytes): Bytes {
  return { sent: a.sent + b.sent, received: a.received + b.received };
}

/** Counts the bytes of each site's link, because traffic between sites may be billed. */
export class Traffic {
  readonly #sites = new Map<string, { all: Bytes; readonly minutes: Map<number, Bytes> }>();

  add(name: string, bytes: Bytes, nowMs: number): void {
    const site = this.#sites.get(name) ?? { all: none, minutes: new Map<number, Bytes>() };
    this.#sites.set(name, site);
    const minute = Math.floor(nowMs / minuteMs);
    site.all = sum(site.all, bytes);
    site.minutes.set(minute, sum(site.minutes.get(minute) ?? none, bytes));
    for (const old of site.minutes.keys()) if (old <= minute - 60) site.minutes.delete(old);
  }

  all(name: string): Bytes {
    return this.#sites.get(name)?.all ?? none;
  }

  lastHour(name: string, nowMs: number): Bytes {
    const minutes = [...(this.#sites.get(name)?.minutes ?? [])];
    return minutes.reduce((all, [minute, bytes]) => (minute > nowMs / minuteMs - 60 ? sum(all, bytes) : all), none);
  }
}
