const maxLines = 1000;
/** A line can have the difference of a whole file, and that of the router grows with the number of apps. */
const maxCharacters = 256 * 1024;
/** Enough for one render, however long its lines are. */
const minLines = 20;

/** The newest lines of the log of a role. The files of the log have all of them. */
export class RecentLines {
  readonly lines: string[] = [];
  #characters = 0;

  add(line: string): void {
    const { lines } = this;
    lines.push(line);
    this.#characters += line.length;
    while (lines.length > (this.#characters > maxCharacters ? minLines : maxLines))
      this.#characters -= lines.shift()?.length ?? 0;
  }
}
