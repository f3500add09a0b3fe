import { shortened } from '../../base/shortened.ts';
import type { Step } from '../config/steps.ts';

const maxLetters = 70;
/** The keys that best identify a step. */
const tellingKeys = ['container', 'source', 'url', 'codename', 'image', 'path', 'file', 'script', 'outputFile'];

/** A step as one line: `!Sh make`, `!Tar ./root.tar.gz`. */
export function stepTitle({ tag, value }: Step): string {
  const text = words(value).replace(/\s+/g, ' ').trim();
  const title = text === '' ? `!${tag}` : `!${tag} ${text}`;
  return shortened(title, maxLetters);
}

function words(value: unknown): string {
  if (typeof value === 'string' || typeof value === 'number') return String(value);
  if (Array.isArray(value)) return value.join(' ');
  if (value instanceof Map) return [...value.keys()].join(' ');
  if (typeof value !== 'object' || value === null) return '';
  const fields = value as Readonly<Record<string, unknown>>;
  const key = tellingKeys.find((each) => typeof fields[each] === 'string' && fields[each] !== '');
  return key === undefined ? '' : String(fields[key]);
}
