import * as v from 'valibot';
import { splitAddr } from '../../base/address.ts';
import { jsonFile } from '../../formats/json-file.ts';
import { textThat } from '../tree/fields.ts';

export const machineRecordFile = jsonFile(
  'machine',
  v.object({
    /** The text of /etc/machine-id. */
    machineId: v.string(),
    /** The address of an interface on which the agent listens. Null: it knows only that of a NAT. */
    address: v.nullish(v.string(), null),
    /** The MAC address of that interface, and the UUID of the board. Providers give a copy other ones. */
    hardware: v.array(v.string()),
    /** As the cluster knows the host. */
    host: v.object({ id: v.string(), hostname: v.string(), addr: v.string() }),
    /** The agents of the other hosts. */
    members: v.array(textThat((addr) => splitAddr(addr) !== null, 'IP:PORT')),
  }),
);
