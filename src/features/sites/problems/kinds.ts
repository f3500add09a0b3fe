import { datacenterKinds } from './link-kinds.ts';
import { standbyKinds } from './standby-kinds.ts';

export const kinds = { ...datacenterKinds, ...standbyKinds };
