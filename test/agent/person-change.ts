import { parse } from '../../src/base/schema.ts';
import { type Circumstances, changePerson } from '../../src/features/access/agent/change-person.ts';
import { accessContract } from '../../src/features/access/contract.ts';

/** Parses the body as the route does. */
export function requestChange(body: object, given: Circumstances): ReturnType<typeof changePerson> {
  return changePerson(parse(accessContract['POST /v1/people'].body, body), given);
}
