// Writes the table of src/apps/policy/constants.ts as a module of the scheduler.

/** @type {(values: Readonly<Record<string, string | number>>) => string} */
export function luaConstants(values) {
  const fields = Object.entries(values).map(([name, value]) => `  ${name} = ${JSON.stringify(value)},\n`);
  return `--- Generated from src/apps/policy/constants.ts by npm run generate; do not edit.\nreturn {\n${fields.join('')}}\n`;
}
