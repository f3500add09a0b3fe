// Converts the temporary folders of a service.
import { normalPath } from '../../../../config/paths.ts';
import { fileModeText, sizeText } from '../../manifest/values.ts';
import type { ComposeMount, ComposePath } from '../load/model.ts';
import { byteSize } from '../load/units.ts';
import type { Service } from './conversion.ts';

/** Each temporary folder has these. */
const impliedOptions = ['', 'rw', 'noexec', 'nosuid', 'nodev', 'noatime', 'relatime'];

/** `options` are those of mount(8). */
export function addTmpfs(service: Service, target: string, options: string, from: ComposePath): void {
  const fields: Record<string, string | boolean> = {};
  for (const option of options.split(',')) {
    const [name = '', value = ''] = option.split('=');
    const bytes = name === 'size' ? byteSize(value) : null;
    if (bytes) fields.size = sizeText(bytes);
    else if (name === 'mode') fields.mode = value.padStart(4, '0');
    else if (name === 'uid' || name === 'gid') fields[name === 'uid' ? 'user' : 'group'] = value;
    else if (name === 'exec') fields.exec = true;
    else if (!impliedOptions.includes(name)) service.noEffect(`the tmpfs option ${name}`, from);
  }
  if (normalPath(target) === '/dev/shm') service.set('shm', fields.size ?? '1Gi', from);
  else service.set(['tmpfs', normalPath(target)], fields, from);
}

export function tmpfsOptions({ tmpfs }: ComposeMount): string {
  return [tmpfs?.size && `size=${tmpfs.size}`, tmpfs?.mode && `mode=${fileModeText(tmpfs.mode)}`]
    .filter(Boolean)
    .join();
}

export function convertTmpfs(service: Service): void {
  for (const [index, entry] of (service.model.tmpfs ?? []).entries()) {
    const [target = '', options = ''] = entry.split(':');
    addTmpfs(service, target, options, ['tmpfs', index]);
  }
}
