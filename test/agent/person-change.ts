import { type Circumstances, changePerson } from '../../src/agent/access/change-person.ts';
import { accessContract } from '../../src/agent/access/contract.ts';
import { parse } from '../../src/base/schema.ts';

/** Parses the body as the route does. */
export function requestChange(body: object, given: Circumstances): ReturnType<typeof changePerson> {
  return changePerson(parse(accessContract['POST /v1/people'].body, body), given);
}
