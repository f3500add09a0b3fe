import { isObject, type Json, type JsonObject, parseJson } from '../../base/json.ts';
import { readTextFile } from '../../base/text-file.ts';
import { version } from '../../base/version.ts';
import { planRoles, templateVariables } from '../render/plan.ts';
import { readTemplateTree, type TemplateTree } from '../render/template-tree.ts';
import { readSchedule, type Schedule } from '../schedule/schedule.ts';
import { templateFolder } from './template-folders.ts';
import { problemText } from './yaml-text.ts';

/** Finds render errors by trying every template of every role on every node of a schedule. */
export function scheduleProblems(configDir: string, file: string): readonly string[] {
  let given: Json;
  try {
    given = parseJson(readTextFile(file));
  } catch (error) {
    return [problemText({ file, line: 0, text: (error as Error).message })];
  }
  if (!isObject(given)) return [problemText({ file, line: 0, text: 'not an object' })];
  const wrapped = readSchedule(given);
  const schedule: Schedule = 'error' in wrapped ? { timestamp: 0, hash: '', origin: '', data: dataOf(given) } : wrapped;
  const trees = new Map<string, TemplateTree | string>();
  // Report an error once, even if many nodes have it.
  const problems = new Map<string, string[]>();
  for (const host of Object.keys(isObject(schedule.data.nodes) ? schedule.data.nodes : {}).sort()) {
    for (const plan of planRoles(schedule.data, host, [])) {
      const found = 'error' in plan ? [`role ${plan.role}: ${plan.error}`] : [];
      if (!('error' in plan)) {
        const tree = treeOf(trees, templateFolder(configDir, plan.template));
        if (typeof tree === 'string') found.push(`role ${plan.role}: ${tree}`);
        else {
          const context = { hostname: host, schedule, deploymentId: 'check', version, machine: {}, previous: null };
          const variables = templateVariables(plan, context);
          found.push(...renderProblems(tree, variables).map((text) => `role ${plan.role}: ${plan.template}/${text}`));
        }
      }
      for (const text of found) problems.set(text, [...(problems.get(text) ?? []), host]);
    }
  }
  return [...problems].map(([text, hosts]) => {
    const more = hosts.length > 3 ? ` and ${hosts.length - 3} more` : '';
    return problemText({ file, line: 0, text: `on ${hosts.slice(0, 3).join(', ')}${more}: ${text}` });
  });
}

/** Also accepts a wrapper with a wrong hash, because the file may have been edited. */
function dataOf(given: JsonObject): JsonObject {
  return isObject(given.data) && typeof given.hash === 'string' ? given.data : given;
}

function treeOf(trees: Map<string, TemplateTree | string>, folder: string): TemplateTree | string {
  const known = trees.get(folder);
  if (known !== undefined) return known;
  let tree: TemplateTree | string;
  try {
    tree = readTemplateTree(folder);
  } catch (error) {
    tree = (error as Error).message;
  }
  trees.set(folder, tree);
  return tree;
}

function renderProblems({ renderFiles, templates }: TemplateTree, variables: JsonObject): readonly string[] {
  return renderFiles.flatMap((file) =>
    Object.values(file.templates).flatMap((path) => {
      try {
        // The check treats a missing variable as an error, even if the agent would not.
        templates.render(path, variables, { ...file.style, strict: file.style.strict ?? true });
        return [];
      } catch (error) {
        const { message } = error as Error;
        return [message.startsWith(path) ? message : `${path}: ${message}`];
      }
    }),
  );
}
