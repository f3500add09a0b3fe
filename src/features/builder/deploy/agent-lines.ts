// The program's end of the lines in messages.ts.

import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import type * as v from 'valibot';
import type { ReportSink } from '../../../apps/deployment/report.ts';
import { tryParseJson } from '../../../base/json.ts';
import { type Parsed, parse } from '../../../base/schema.ts';
import type { BuildQuestion } from '../api.ts';
import { answerSchema, type DeployMessage, messageLine, partSchema } from '../messages.ts';

export interface AgentLines {
  next<S extends v.GenericSchema>(schema: S): Promise<Parsed<S>>;
  /** The parts of the source. */
  parts(): AsyncIterable<Buffer>;
  send(message: DeployMessage): void;
  /** `answers` are those that the person has given before the build. */
  sink(isInteractive: boolean, answers: Readonly<Record<string, string>>): ReportSink;
  close(): void;
}

export function agentLines(input: Readable, write: (text: string) => void): AgentLines {
  const reader = createInterface({ input });
  const lines = reader[Symbol.asyncIterator]();
  const send = (message: DeployMessage): void => write(messageLine(message));

  async function next<S extends v.GenericSchema>(schema: S): Promise<Parsed<S>> {
    const { done, value } = await lines.next();
    if (done) throw new Error('the agent has ended');
    return parse(schema, tryParseJson(value));
  }

  return {
    next,
    send,
    async *parts() {
      for (let input = await next(partSchema); input.part !== null; input = await next(partSchema))
        yield Buffer.from(input.part, 'base64');
    },
    sink(isInteractive, answers) {
      const ask = async (kind: BuildQuestion['kind'], text: string): Promise<string> => {
        // The same question may concern other findings the second time, unless it asks for a choice.
        if (kind === 'line' && Object.hasOwn(answers, text)) return answers[text] ?? '';
        send({ question: { kind, text } });
        return (await next(answerSchema)).answer;
      };
      const confirm = async (text: string): Promise<void> => {
        if ((await ask('confirm', text)) !== 'yes') throw new Error('nothing was changed');
      };
      return {
        write: (event, texts, isAside) => send({ event, lines: texts, isAside }),
        redraw: (progress) => send({ progress }),
        ...(isInteractive && { prompter: { confirm, line: (text) => ask('line', text) } }),
      };
    },
    close() {
      reader.close();
      input.destroy();
    },
  };
}
