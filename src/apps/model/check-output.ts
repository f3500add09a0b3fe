/** `commandOutcome` of host/check-series.ts appends the output of a check, and other texts quote its problem. */
const quotedOutput = /((?:the command|the HEALTHCHECK of the image) (?:ended \w+ \w+ \w+|did not end .*?\))): .*/s;

export function withoutCheckOutput(text: string): string {
  return text.includes(': ') ? text.replace(quotedOutput, '$1') : text;
}
