// What the tests skipped, for the end of `npm test`. `text`: one line for each, "WHAT: REASON (apt-get install PACKAGE …)".
export function skippedSummary(text) {
  const lines = [...new Set(text.split('\n').filter(Boolean))].sort();
  if (lines.length === 0) return '';
  const packages = lines.flatMap((line) => /\(apt-get install ([^)]+)\)/.exec(line)?.[1].split(' ') ?? []);
  const install = [...new Set(packages)].sort().join(' ');
  const help = install === '' ? '' : `Packages that enable more tests: apt-get install ${install}\n`;
  return `\nSkipped:\n${lines.map((line) => `  ${line}\n`).join('')}${help}`;
}

export const longReason = 'only in npm run test:long';
