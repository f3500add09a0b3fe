import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { adviceText } from '../../base/advice.ts';
import { type Severity, severities } from '../../base/severity.ts';
import { parseHumanDuration } from '../../config/duration.ts';
import { loadConfig } from '../../config/load.ts';
import type { ConfigProblem } from '../../config/problem.ts';
import { list, mapping, optional, record, required } from '../../config/record.ts';
import { boolean, checked, matching, oneOf, text } from '../../config/schema.ts';
import { typeOf } from '../promql/ast.ts';
import { parsePromql } from '../promql/parse.ts';
import { type Endpoint, endpointFields, loadEndpoint } from '../sinks/push/endpoint.ts';
import { builtInRules } from './built-in.ts';
import { type AlertRule, templateProblem } from './rule.ts';
import { trafficRules } from './traffic-rules.ts';

export interface AlertReceiver extends Endpoint {
  readonly kind: 'webhook' | 'alertmanager';
  readonly file: string;
  readonly minSeverity: Severity;
  /** Whether it gets a notification when a deployment ends. */
  readonly deployments?: boolean;
  /** False: it does not get the last output of programs. */
  readonly output?: boolean;
}

export interface AlertConfig {
  readonly rules: readonly AlertRule[];
  readonly receivers: readonly AlertReceiver[];
  readonly problems: readonly ConfigProblem[];
}

interface FileContent extends AlertConfig {
  readonly disable: readonly string[];
}

export const alertNamePattern = /^[A-Za-z][\w-]{0,63}$/;
const fileKinds = ['alerts', 'webhook', 'alertmanager'] as const;
export const alertSuffixes: readonly string[] = fileKinds.map((kind) => `.${kind}.yaml`);
const included = [...trafficRules, ...builtInRules].map((rule) => ({ ...rule, advice: adviceText(rule.advice) }));
const empty: FileContent = { rules: [], receivers: [], problems: [], disable: [] };

const duration = checked<string, number>(text, (written) => {
  const parsed = parseHumanDuration(written === '0' ? '0s' : written);
  return 'ms' in parsed ? { value: parsed.ms } : parsed;
});

const rulesSchema = record('alert rules', {
  rules: optional(
    mapping(
      matching(alertNamePattern, 'a name of letters, digits, - and _'),
      record('alert rule', {
        expr: required(text),
        for: optional(duration, 0),
        message: required(text),
        advice: optional(text, ''),
        severity: optional(oneOf(severities), 'warning'),
      }),
    ),
    null,
  ),
  disable: optional(list(oneOf(included.map(({ name }) => name))), []),
});

const receiverSchema = record('alert receiver', {
  ...endpointFields,
  'min-severity': optional(oneOf(severities), 'warning'),
  deployments: optional(boolean, false),
  output: optional(boolean, true),
});

/**
 * Returns a function that reads the rules and receivers in a folder. A file or a rule that has become invalid keeps its
 * last valid content, so that a typing error does not switch off alerts.
 */
export function alertConfigReader(folder: string): () => AlertConfig {
  let files = new Map<string, FileContent>();
  return () => {
    files = new Map(
      namesIn(folder).flatMap((name) => {
        const kind = fileKinds.find((each) => name.endsWith(`.${each}.yaml`));
        if (kind === undefined) return [];
        const [file, before] = [join(folder, name), files.get(name) ?? empty];
        return [[name, kind === 'alerts' ? readRules(file, before) : readReceiver(file, kind, before)] as const];
      }),
    );
    const all = [...files.values()];
    const disabled = new Set(all.flatMap(({ disable }) => disable));
    const rules = [
      ...included.filter(({ name }) => !disabled.has(name)).map((rule) => ({ ...rule, file: null })),
      ...all.flatMap((content) => content.rules),
    ];
    return {
      rules: [...new Map(rules.map((rule) => [rule.name, rule])).values()],
      receivers: all.flatMap(({ receivers }) => receivers),
      problems: all.flatMap(({ problems }) => problems),
    };
  };
}

function namesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder).sort();
  } catch {
    // loadSinks() reads the same folder and reports the error.
    return [];
  }
}

function readReceiver(file: string, kind: AlertReceiver['kind'], before: FileContent): FileContent {
  const loaded = loadEndpoint(file, receiverSchema);
  if (loaded.kind === 'refused') return { ...before, problems: loaded.problems };
  return { ...empty, receivers: [{ kind, file, ...loaded.value }] };
}

function readRules(file: string, before: FileContent): FileContent {
  const loaded = loadConfig(file, rulesSchema);
  if (loaded.kind === 'refused') return { ...before, problems: loaded.problems };
  const problems: ConfigProblem[] = [];
  const rules = [...(loaded.value.rules ?? [])].flatMap(([name, { for: forMs, ...rule }]) => {
    const mistakes = Object.entries({
      expr: expressionProblem(rule.expr),
      message: templateProblem(rule.message),
      advice: templateProblem(rule.advice),
    }).flatMap(([key, mistake]) => (mistake === null ? [] : [loaded.problemAt(`rules.${name}.${key}`, mistake)]));
    problems.push(...mistakes);
    return mistakes.length === 0 ? [{ name, forMs, file, ...rule }] : before.rules.filter((old) => old.name === name);
  });
  return { ...empty, rules, problems, disable: loaded.value.disable };
}

function expressionProblem(expression: string): string | null {
  const parsed = parsePromql(expression);
  if (parsed.kind === 'bad') return parsed.reason;
  const type = typeOf(parsed.expr);
  return type === 'vector' ? null : `the result is a ${type}; expected series, as in cantal_load_avg_1min > 8`;
}
