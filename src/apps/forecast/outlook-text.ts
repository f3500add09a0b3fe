// What `hosts check`, `hosts drain --plan` and the web UI say about one host.

import { formatDuration } from '../../base/durations.ts';
import { counted } from '../../base/quantities.ts';
import type { CopyForecast, ProcessForecast } from './api.ts';
import { type Outlook, survives, type VolumeOutlook } from './outlook.ts';

/** A subject and the lines about it. */
type Row = readonly [string, ...string[]];

/** Completes the sentence "If HOST is lost now, …". */
export function lossVerdict(outlook: Outlook): string {
  if (!survives(outlook)) return 'an operator must act';
  return outlook.gaps.length > 0 ? 'the outcome is partly unknown' : 'the cluster recovers by itself';
}

export function outlookRows(outlook: Outlook): readonly Row[] {
  const { event, processes, runs, openRuns, volumes, copies, standbys, updating, gaps } = outlook;
  const ofRun = (name: string): string =>
    event === 'loss'
      ? 'ends without a result'
      : openRuns.includes(name)
        ? 'stays until its user ends it, or --stop-rest stops it for good'
        : 'the drain waits for its end';
  return [
    ...processes.map((each): Row => [`${each.app}/${each.process}`, ...processLines(outlook, each)]),
    ...runs.map((name): Row => [name, ofRun(name)]),
    ...volumes.map((each): Row => [`volume ${each.app}/${each.name}`, ...volumeLines(outlook, each)]),
    ...copies.map((each): Row => [`copy of ${each.app}/${each.name}`, copyText(outlook, each)]),
    ...Object.entries(standbys).map(
      ([app, text]): Row => [`standby of ${app}`, ...`could not start: ${text}`.split('\n')],
    ),
    ['visitors', ...visitorLines(outlook)],
    ['majority', majorityText(outlook)],
    ...updating.map((app): Row => ['assumed', `The update of ${app} continues without a fault.`]),
    ...gaps.map((text): Row => ['unknown', text]),
  ];
}

function processLines({ host, event, majority }: Outlook, process: ProcessForecast): readonly string[] {
  const { before, onHost, hosts, startsOn, missing, isInterrupted, obstacle, reasons } = process;
  const targets = [...new Set(startsOn)].join(', ');
  const staying = hosts.filter((each) => each === host).length;
  const of = (count: number): string => `${count} of ${counted(before, 'instance')}`;
  const outcomes = [
    ...(hosts.length === 0 ? ['stops'] : missing > 0 ? [`loses ${of(missing)}`] : []),
    ...(staying > 0 ? [`keeps ${of(staying)} on ${host}`] : []),
  ];
  if (startsOn.length > 0) {
    const verb = event === 'loss' ? 'starts again on' : 'moves to';
    outcomes.push(
      isInterrupted
        ? `is interrupted, and ${verb} ${targets}`
        : `keeps running, with ${counted(startsOn.length, 'new instance')} on ${targets}`,
    );
  }
  const head = outcomes.join('; ') || `keeps running with ${counted(hosts.length, 'instance')}`;
  const isAlone = event === 'loss' && before === 1 && isInterrupted && startsOn.length > 0;
  const gain =
    'A second instance on another host would serve meanwhile. If the program keeps no sessions or files of its own, set instances: 2.';
  if (obstacle === null) return isAlone && process.mayHaveSeveral ? [head, gain] : [head];
  if (obstacle === 'files')
    return [
      `${head}, because it has written data outside its volumes`,
      event === 'loss'
        ? `It waits 10 minutes for ${host}, and then starts on another host without that data.`
        : 'The drain asks whether it may discard that data.',
    ];
  if (obstacle === 'volume') return [`${head}, because its volume is on ${host}`];
  if (obstacle === 'majority')
    return [
      `${head}, because ${majority.left === 0 ? 'no other host is available' : 'the other hosts are no majority'}`,
    ];
  const cause = onHost === 0 ? 'other work needs its room, and no host takes it' : 'no other host takes it';
  return [`${head}, because ${cause}`, ...Object.entries(reasons).map(([name, reason]) => `  ${name}: ${reason}`)];
}

function volumeLines({ host, event, now, majority }: Outlook, volume: VolumeOutlook): readonly string[] {
  const { app, name, to, byHand, refusal, isLost, copies, standby, backupUpTo, receiver } = volume;
  const age = (upTo: number): string => `${formatDuration(Math.max(1000, Math.round((now - upTo) / 1000) * 1000))} old`;
  const kept = [
    ...copies.map((each) => `the copy on ${each.host} is ${age(each.upTo)}`),
    ...(standby ? [`the copy in the site ${standby.site} is ${age(standby.upTo)}`] : []),
    ...(backupUpTo === null ? [] : [`the last backup is ${age(backupUpTo)}`]),
  ].join('; ');
  if (event === 'drain') {
    if (to !== null) return [`moves to ${to} with all its data`];
    return [`stays on ${host}; ${kept || 'it has neither a copy nor a backup'}`, ...(refusal?.split('\n') ?? [])];
  }
  if (isLost) return [`is lost already; ${kept || 'it has neither a copy nor a backup'}. See: stellwerk status ${app}`];
  if (kept === '') return [`all its data is at risk: it has neither a copy on an available host nor a backup`];
  const risk = receiver ? `${receiver} has all its commits` : `later writes are at risk: ${kept}`;
  if (to !== null) return [risk, `It fails over to ${to}.`];
  if (byHand !== null)
    return [risk, `It waits for ${host}, or continues on ${byHand} after: stellwerk volumes move ${app}/${name}`];
  if (!majority.remains) return [risk, 'It cannot move without a majority.'];
  return [
    risk,
    copies.length > 0 && refusal ? refusal : `It waits for ${host}. "stellwerk status" then lists the other ways.`,
  ];
}

function copyText({ host, event }: Outlook, { site, isOnly, isLast, to }: CopyForecast): string {
  if (isLast)
    return `has the last writes of a volume that is lost already; they are ${event === 'loss' ? 'lost with it' : `only on ${host}`}`;
  if (site !== undefined && !to) return `is for the site ${site}, and no other host gets it`;
  if (site !== undefined)
    return `${to} fetches it from the site ${site}${event === 'loss' && isOnly ? '; until then, a takeover lacks the data' : ''}`;
  const rest = isOnly ? 'the volume has no other copy' : 'the volume has another copy';
  return event === 'loss' ? `is out of reach; ${rest}` : `stays on ${host}; ${rest}`;
}

function visitorLines({ host, event, majority, visitors }: Outlook): readonly string[] {
  if (visitors === null) return [];
  const { remain, routers, addresses, dnsTtl, staysInDns } = visitors;
  const when = event === 'drain' ? ` while ${host} is off` : '';
  if (routers.length === 0) return [`fail${when}, because no other router is ready`];
  if (remain === null)
    return [
      `fail${when} if they use the address of ${host}; ${routers.join(', ')} can serve them`,
      'The cluster moves no address and keeps no DNS records. See: stellwerk ingress --help',
    ];
  const ways = addresses.map(({ address, takers }) =>
    takers.length === 0 ? `no other router can take ${address}` : `${address} moves to ${takers.join(' or ')}`,
  );
  if (dnsTtl !== null)
    ways.push(
      event === 'loss' && !majority.remains
        ? `DNS keeps pointing to ${host}, because no leader changes it`
        : staysInDns
          ? `DNS keeps pointing to ${host}, because no other ready router has a public address of the same family`
          : `${host} leaves DNS, but resolvers may use it for ${formatDuration(dnsTtl * 1000)} more`,
    );
  return [`${remain ? 'remain' : `fail${when}`}: ${ways.join('; ') || `${host} has no floating address`}`];
}

function majorityText({ host, event, majority: { left, needed, remains } }: Outlook): string {
  const when = event === 'drain' ? ` while ${host} is off` : '';
  if (left === 0) return `is lost${when}: there is no other available host`;
  const count = `${counted(left, 'host')} left, ${needed} needed`;
  return remains ? `remains${when}: ${count}` : `is lost${when}: ${count}. Nothing is then replaced, moved or deployed`;
}
