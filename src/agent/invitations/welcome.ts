import { readChoices } from '../../apps/setup/choices.ts';
import { hasOwnScheduler } from '../../apps/setup/first-scheduler.ts';
import { readHostSettings } from '../../apps/setup/host-files.ts';
import { readAppKeys } from '../../apps/setup/keys.ts';
import type { Json } from '../../base/json.ts';
import { type Parsed, tryParse } from '../../base/schema.ts';
import { welcomeSchema } from './messages.ts';

/** The data that a new host receives when it joins. */
export type Welcome = Parsed<typeof welcomeSchema>;
export type AppsOffer = NonNullable<Welcome['apps']>;

/** The part of a welcome that comes from the config folder. */
export function configWelcome(configDir: string): Pick<Welcome, 'ownScheduler' | 'lacksTunnel' | 'apps'> {
  const choices = readChoices(configDir);
  const settings = readHostSettings(configDir);
  return {
    ownScheduler: hasOwnScheduler(configDir),
    ...(settings !== null && !settings.tunnel && { lacksTunnel: true }),
    apps: choices && { keys: readAppKeys(configDir), choices },
  };
}

/** Returns null if the value is invalid. */
export function readWelcome(value: Json): Welcome | null {
  return tryParse(welcomeSchema, value) ?? null;
}
