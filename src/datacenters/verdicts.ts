import { isData, siteNamePattern } from './report.ts';

/** Reads `datacenters` of a schedule: the sites that it names, and those of them whose work is taken over. */
export function verdictsOf(schedule: unknown): {
  readonly expected: readonly string[];
  readonly lost: readonly string[];
} {
  const { datacenters } = isData(schedule) ? schedule : {};
  const verdicts = Object.entries(isData(datacenters) ? datacenters : {}).flatMap(([name, site]) =>
    siteNamePattern.test(name) && isData(site) && typeof site.verdict === 'string'
      ? [[name, site.verdict] as const]
      : [],
  );
  return {
    expected: verdicts.map(([name]) => name),
    lost: verdicts.flatMap(([name, verdict]) => (verdict === 'lost' || verdict === 'returning' ? [name] : [])),
  };
}
