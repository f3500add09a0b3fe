// The web UI imports names.ts, which therefore cannot have schemas.
import { text } from '../../base/schema.ts';
import { appNamePattern, secretNamePattern } from './names.ts';

export const appName = text(appNamePattern, 'a name such as shop or shop_staging');
export const secretName = text(secretNamePattern, 'the name of an environment variable');
