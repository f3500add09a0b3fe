import * as v from 'valibot';
import { presentDelivery } from '../../formats/alert-deliveries.ts';
import { jsonFile } from '../../formats/json-file.ts';
import { validItems } from '../records/valid-items.ts';
import { deliverySchema } from './messages.ts';

export const ledgerFile = jsonFile(
  'alert-deliveries',
  v.object({ deliveries: validItems(v.pipe(v.unknown(), v.transform(presentDelivery), deliverySchema)) }),
);
