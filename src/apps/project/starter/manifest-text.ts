import { stringify } from 'yaml';
import type { ManifestValues } from '../manifest/read.ts';

/** The text of a stellwerk.yaml. Empty if there are no keys. */
export function manifestText(values: ManifestValues): string {
  return Object.keys(values).length === 0 ? '' : stringify(values, { lineWidth: 0, aliasDuplicateObjects: false });
}
