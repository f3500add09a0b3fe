// The verbs of `stellwerk sites` for standbys.
import { Command, InvalidArgumentError, Option } from 'commander';
import { datacenterName } from '../../../agent/options/values.ts';
import { plainNamePattern } from '../../../apps/model/names.ts';
import { withNotes } from '../../../base/command-notes.ts';
import { nameOf } from '../../../cli/program/noun.ts';
import { duration } from '../../../cli/remote/duration-option.ts';
import { type RemoteOptions, withRemoteOptions } from '../../../cli/remote/options.ts';
import { onCluster } from '../../../cli/remote/session.ts';
import { parseInteger } from '../../../config/number-text.ts';
import type { AcceptOptions } from './accept.ts';
import type { SwitchOptions, TakeoverOptions } from './switch.ts';

const preference = 'this-host';
const usualStatus = [
  ['2', 'wrong options'],
  ['3', 'no agent answered'],
] as const;

function appList(text: string): readonly string[] | 'all' {
  const names = text.split(',');
  if (names.every((name) => plainNamePattern.test(name))) return text === 'all' ? text : names;
  throw new InvalidArgumentError('Expected names of apps with commas between them, or all.');
}

function space(text: string): number | 'none' {
  if (text === 'none') return text;
  const bytes = Number(parseInteger(text) ?? 0);
  if (Number.isSafeInteger(bytes) && bytes >= 2 ** 20) return bytes;
  throw new InvalidArgumentError('Expected a size of at least 1Mi, such as 50Gi, or none.');
}

function rate(text: string): number | 'none' {
  if (text === 'none' || /^[1-9]\d{0,5}$/.test(text)) return text === 'none' ? text : Number(text);
  throw new InvalidArgumentError('Expected a whole number from 1, or none.');
}

function acceptCommand(): Command {
  const command = new Command('accept')
    .description('Let this site and a linked one keep standbys for each other')
    .argument('<site>', 'name of the other site', datacenterName)
    .option('--ask-key', 'ask for the key that the other site has printed, or read it from standard input')
    .addOption(new Option('--new-key', 'create another key; the other site must then enter it').conflicts('askKey'))
    .addOption(new Option('--print-key', 'print only the key').conflicts(['askKey', 'newKey']))
    .option('--apps <names>', 'only these apps, such as shop,wiki; or all', appList)
    .option('--space <size>', 'at most this much for their volumes and images here, such as 50Gi; or none', space)
    .option('--mbit <rate>', 'at most this many Mbit/s for the transfers with that site; or none', rate)
    .action(async (site: string, options: AcceptOptions & RemoteOptions, self: Command) =>
      onCluster(
        nameOf(self),
        options,
        async (session) => (await import('./accept.ts')).accept(session, site, options),
        preference,
      ),
    );
  return withNotes(withRemoteOptions(command, { preference }), {
    text: [
      'The first site prints a key, and the second enters it. The other site can then store releases, secrets and volumes here, and run the accepted apps here with "sites switch". Repeat the command to change a limit; the others stay.',
    ],
    exitStatus: [
      ['0', 'done'],
      ['1', 'the agent refused the request'],
      ...usualStatus,
      ['4', 'the key is stored, but the other site has not connected with it'],
    ],
    examples: [
      ['stellwerk sites accept fra --apps shop --space 50Gi', 'In ams.'],
      ['stellwerk sites accept ams --ask-key', 'Then in fra.'],
    ],
  });
}

function refuseCommand(): Command {
  const command = new Command('refuse')
    .description('End the consent of "sites accept". Apps and copies stay as they are')
    .argument('<site>', 'name of the other site', datacenterName)
    .action(async (site: string, options: RemoteOptions, self: Command) =>
      onCluster(
        nameOf(self),
        options,
        async (session) => (await import('./accept.ts')).refuse(session, site),
        preference,
      ),
    );
  return withNotes(withRemoteOptions(command, { preference }), {
    exitStatus: [['0', 'done'], ['1', 'the agent refused the request'], ...usualStatus],
  });
}

function deadlineOption(): Option {
  return new Option('--deadline <duration>', 'stop waiting after this time')
    .argParser(duration)
    .default(600_000, '10m');
}

function switchCommand(): Command {
  const command = new Command('switch')
    .description('Move an app to its standby without losing a write')
    .argument('<app>', 'name of the app')
    .argument('<site>', 'its standby; the site in which it runs cancels a switch', datacenterName)
    .addOption(deadlineOption())
    .action(async (app: string, site: string, options: SwitchOptions & RemoteOptions, self: Command) =>
      onCluster(nameOf(self), options, async (session) =>
        (await import('./switch.ts')).switchSite(session, app, site, options),
      ),
    );
  return withNotes(withRemoteOptions(command), {
    text: [
      'Send it to the site in which the app runs. That site copies while the app serves, stops it, and sends the rest. It then forwards visitors and becomes the standby. Running jobs are cancelled. The switch continues without this command.',
    ],
    exitStatus: [
      ['0', 'the app serves from that site'],
      ['1', 'it was refused or has failed, and the app stays'],
      ...usualStatus,
      ['4', 'it is still under way, or the app is not ready in its new site'],
    ],
    examples: [
      ['stellwerk sites switch shop ams --to fra', 'Move shop from fra to ams.'],
      ['stellwerk sites switch shop fra --to ams', 'Move it back.'],
    ],
  });
}

function takeoverCommand(): Command {
  const command = new Command('takeover')
    .description('Start an app in its standby after the loss of the other site')
    .argument('<app>', 'name of the app')
    .option('--empty', 'start the volumes that have no copy here without data', false)
    .option('--mixed', 'start volumes that belong together even if their copies have different times', false)
    .option('-y, --yes', 'do not ask', false)
    .addOption(deadlineOption())
    .action(async (app: string, options: TakeoverOptions & RemoteOptions, self: Command) =>
      onCluster(nameOf(self), options, async (session) =>
        (await import('./switch.ts')).takeOver(session, app, options),
      ),
    );
  return withNotes(withRemoteOptions(command), {
    text: [
      'Send it to the standby. The writes since its last copy are missing. It refuses while the other site answers, but cannot tell a loss from a cut network: switch that site off first if you can. When it returns, it stops the app, keeps its newer writes aside, and becomes the standby.',
    ],
    exitStatus: [
      ['0', 'the app serves from this site'],
      ['1', 'it was refused'],
      ...usualStatus,
      ['4', 'this site has the app, but some instances are not ready'],
    ],
    examples: [['stellwerk sites takeover shop --to ams', 'After the loss of fra.']],
  });
}

export function standbyVerbs(): readonly Command[] {
  return [acceptCommand(), refuseCommand(), switchCommand(), takeoverCommand()];
}
