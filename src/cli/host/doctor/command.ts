import { Command } from 'commander';
import { withNotes } from '../../../base/command-notes.ts';
import type { Finding } from './finding.ts';

export function doctorCommand(): Command {
  const command = new Command('stellwerk doctor')
    .description('Check whether this host can run Stellwerk and whether the installation is complete')
    .option('--json', 'print a JSON array of {feature, available, detail, fix, required}', false)
    .action(async ({ json }: { readonly json: boolean }) => {
      const findings = await examine();
      process.stdout.write(json ? `${JSON.stringify(findings, null, 2)}\n` : table(findings));
      process.exitCode = findings.some(({ available, required }) => required === true && !available) ? 1 : 0;
    });
  return withNotes(command, {
    text: [
      'Kernel features are tested by use, with the rights of the current user. Lines with "no" and no entry "required" in the JSON output limit the product, but do not stop it.',
    ],
    exitStatus: [
      ['0', 'Stellwerk can run'],
      ['1', 'something that it requires is missing or damaged'],
      ['2', 'wrong options'],
    ],
  });
}

async function examine(): Promise<readonly Finding[]> {
  const { installation, kernel } = await import('./installation.ts');
  const { host } = await import('./host.ts');
  const { shares } = await import('./shares.ts');
  const { apps } = await import('./apps.ts');
  return [...kernel(), ...installation(), ...(await host()), ...(await shares()), ...(await apps())];
}

const width = 22;

function table(findings: readonly Finding[]): string {
  return findings
    .flatMap(({ feature, available, detail, fix }) => [
      `${available ? 'yes' : 'no '}  ${feature.padEnd(width)}${feature.length < width ? '' : ' '}${detail}`,
      ...(fix === undefined ? [] : [`     ${' '.repeat(width)}fix: ${fix}`]),
    ])
    .map((line) => `${line}\n`)
    .join('');
}
