// The key `publish`.
import { scalar } from '../../../config/schema.ts';
import type { PublishedPort } from '../../model/release.ts';
import { key } from './declaration.ts';
import { oneOrMore } from './values.ts';

const published = scalar<PublishedPort>('PORT or PORT:CONTAINER-PORT, with /udp for UDP, such as 2222:22', (value) => {
  const [, port, target = port, protocol] = /^([1-9]\d*)(?::([1-9]\d*))?(?:\/(tcp|udp))?$/.exec(value) ?? [];
  if (port === undefined || Math.max(Number(port), Number(target)) > 65_535) return null;
  return { protocol: protocol === 'udp' ? 'udp' : 'tcp', port: Number(port), target: Number(target) };
});

export function publishedText({ protocol, port, target }: PublishedPort): string {
  return `${port}${target === port ? '' : `:${target}`}/${protocol}`;
}

export const publishKey = key({
  type: oneOrMore(published),
  default: [],
  description: 'Public TCP and UDP ports on all routing hosts: `PORT` or `PORT:CONTAINER-PORT`, with `/udp` for UDP.',
  example: '["2222:22", 27015/udp]',
  show: (all) => all.map(publishedText),
});
