import { text as readAll } from 'node:stream/consumers';
import { type Invitation, parseInvitation } from '../../../agent/invitations/text.ts';
import { askLine } from '../../../terminal/ask.ts';
import type { CandidateAddress } from './addresses.ts';

/** Asks for a secret, or reads it from standard input if that is not a terminal. */
export async function askSecret(question: string): Promise<string> {
  return process.stdin.isTTY === true ? askLine(question, false) : (await readAll(process.stdin)).trim();
}

const damaged = 'this is not a complete invitation: it has six groups of five letters and digits';
const maxTries = 3;

/** Asks for the invitation, or reads it from standard input if that is not a terminal. */
export async function askInvitation(): Promise<Invitation> {
  if (process.stdin.isTTY !== true) {
    const given = await readAll(process.stdin);
    if (given.trim() === '') {
      throw new Error(
        'there is no invitation on standard input. Print one on a host of the cluster: stellwerk hosts invite',
      );
    }
    const invitation = parseInvitation(given);
    if (invitation === null) throw new Error(damaged);
    return invitation;
  }
  for (let tries = 1; ; tries++) {
    const invitation = parseInvitation(await askLine('Invitation: ', false));
    if (invitation !== null) return invitation;
    if (tries === maxTries) throw new Error(damaged);
    process.stderr.write(`${damaged[0]?.toUpperCase()}${damaged.slice(1)}.\n`);
  }
}

/** Lets the user choose one of several addresses of this host. */
export async function askAddress(all: readonly CandidateAddress[]): Promise<string> {
  const lines = all.map(({ ip, interface: name }, index) => `  ${index + 1}  ${ip.padEnd(15)}  ${name}\n`).join('');
  const [first] = all;
  if (process.stdin.isTTY !== true) {
    throw new Error(
      `this host has several addresses. Choose the one at which the other hosts reach it, such as --address ${first?.ip}:\n${lines.trimEnd()}`,
    );
  }
  process.stderr.write(`At which address do the other hosts reach this one?\n${lines}`);
  for (;;) {
    const answer = (await askLine('Number, or Enter for 1: ', true)) || '1';
    const chosen = all[Number(answer) - 1] ?? all.find(({ ip }) => ip === answer);
    if (chosen !== undefined) return chosen.ip;
  }
}
