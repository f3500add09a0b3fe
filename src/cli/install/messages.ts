// What commands on other hosts print for the commands that set up, upgrade and reboot them.
import * as v from 'valibot';
import type { Finding } from '../host/doctor/finding.ts';

const finding = v.object({ feature: v.string(), detail: v.string(), fix: v.optional(v.string()) });
export const findingsSchema = v.array(v.custom<Finding>((each) => v.is(finding, each)));

const list = v.array(v.unknown());
/** A host of an earlier release may lack any other field, and must still be upgraded. */
export const statusShape = v.object({ nodes: list, problems: list, apps: list });
