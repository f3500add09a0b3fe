import type { Welcome } from '../../../agent/invitations/welcome.ts';
import { commonOptions } from '../../../agent/options/common.ts';
import { isLoopback } from '../../../base/address.ts';
import type { JoinTarget } from '../../../cluster/discovery.ts';
import type { AgentConfig } from './agent-config.ts';
import type { OptionValue } from './options-text.ts';
import type { Placement } from './placement.ts';
import { writtenOptions } from './written-options.ts';

export interface AgentSetup {
  /** The address on which the agent listens. */
  readonly address: string;
  /** The outside address of a NAT. Default: there is none. */
  readonly advertise?: string | null;
  /** Null: a new cluster. */
  readonly welcome: Pick<Welcome, 'options' | 'join'> | null;
}

/**
 * Returns the options to add to verwalter.yaml. Existing values are kept, except for a loopback address, which other
 * hosts cannot reach, and for options that must be equal across the cluster.
 */
export function missingOptions(
  { options, sourceOf }: Pick<AgentConfig, 'options' | 'sourceOf'>,
  { address, advertise = null, welcome }: AgentSetup,
): Readonly<Record<string, OptionValue>> {
  const missing: Record<string, OptionValue> = {};
  const want = (name: string, value: OptionValue): void => {
    if (sourceOf(attributeOf(name)) === 'cli') {
      throw new Error(
        `/etc/default/stellwerk-agent sets --${name}, which takes precedence over verwalter.yaml: remove it there, then run the same command again`,
      );
    }
    missing[name] = value;
  };
  if (options.host !== address) want('host', address);
  if ((options.advertise ?? null) !== advertise) want('advertise', advertise);
  for (const [name, value] of Object.entries(welcome?.options ?? {})) {
    const attribute = (commonOptions as Readonly<Record<string, keyof typeof options | undefined>>)[name];
    if (attribute !== undefined && String(options[attribute]) !== String(value)) want(name, String(value));
  }
  const own = options.join.map(targetText);
  if (welcome !== null && !welcome.join.some((addr) => own.includes(addr))) want('join', [...own, ...welcome.join]);
  for (const [name, value] of Object.entries(writtenOptions)) {
    if (sourceOf(attributeOf(name)) === 'default' && welcome?.options[name] === undefined) want(name, value);
  }
  return missing;
}

/** The address that is configured, if other hosts can reach it. */
export function configuredPlacement({ options }: Pick<AgentConfig, 'options'>): Placement | null {
  const { host, advertise = null } = options;
  return host === 'localhost' || isLoopback(host) ? null : { host, advertise };
}

function attributeOf(name: string): string {
  return name.replaceAll(/-([a-z])/g, (_, letter: string) => letter.toUpperCase());
}

function targetText(target: JoinTarget): string {
  switch (target.kind) {
    case 'address':
      return target.addr;
    case 'name':
      return `${target.name}:${target.port}`;
    case 'file':
      return `@${target.path}`;
    default:
      return target satisfies never;
  }
}
