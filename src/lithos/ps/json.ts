import type { Survey, SurveyedProgram } from './survey.ts';

/**
 * Returns the output of `lithos ps --json`, ending in a newline. Memory is in bytes and times are in milliseconds
 * (`start_time` since the epoch). A tree's `pid` is null if its containers run without it, and `config` is null if the
 * file is unknown. `ok` means that exactly one program runs in the container.
 */
export function surveyJson({ trees }: Survey): string {
  const document = {
    trees: trees.map(({ pid, config, containers }) => ({
      pid,
      config,
      children: containers.map(({ name, knotPid, programs }) => ({
        name,
        pid: knotPid,
        ok: programs.length === 1,
        processes: programs.map(programJson),
      })),
    })),
  };
  return `${asciiControls(JSON.stringify(document, null, 2))}\n`;
}

function programJson(program: SurveyedProgram) {
  return {
    pid: program.pid,
    processes: program.processes,
    threads: program.threads,
    mem_rss: program.rssBytes,
    mem_swap: program.swapBytes,
    start_time: program.startedAtMs,
    user_time: program.userMs,
    system_time: program.systemMs,
    child_user_time: program.childUserMs,
    child_system_time: program.childSystemMs,
  };
}

/** Escapes control characters that JSON allows but a terminal may interpret. Command lines are untrusted. */
function asciiControls(json: string): string {
  return json.replace(/[\u007f-\u009f]/g, (control) => `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
