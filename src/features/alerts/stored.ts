import * as v from 'valibot';
import { validItems } from '../../base/lenient.ts';
import { presentDelivery } from '../../formats/alert-deliveries.ts';
import { jsonFile } from '../../formats/json-file.ts';
import { deliverySchema } from './messages.ts';

export const ledgerFile = jsonFile(
  'alert-deliveries',
  v.object({ deliveries: validItems(v.pipe(v.unknown(), v.transform(presentDelivery), deliverySchema)) }),
);
