import { renderUnicodeCompact } from 'uqr';
import { utcText } from '../../../base/time-text.ts';
import { call } from '../../../client/call.ts';
import { exits } from '../../../client/exits.ts';
import { writeRaw } from '../../../terminal/guard.ts';
import type { Session } from '../session.ts';

/** The characters draw the light modules. On a light terminal, the code would be inverted without these colours. */
const [whiteOnBlack, reset] = ['\x1b[97;40m', '\x1b[0m'];

export async function printLink(
  { cluster, print }: Session,
  name: string | undefined,
  validMs: number,
  isJson: boolean,
): Promise<number> {
  const link = await call(cluster, 'POST /v1/sessions/links', { body: { name, validMs } });
  for (const line of isJson ? [] : renderUnicodeCompact(link.url, { border: 4 }).split('\n'))
    writeRaw(process.stdout, process.stdout.isTTY ? `${whiteOnBlack}${line}${reset}\n` : `${line}\n`);
  print(link, `This link logs one browser in as ${link.name}, until ${utcText(link.expiresMs)}:`, link.url);
  return exits.fine;
}
