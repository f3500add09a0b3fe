import { type Document, isMap, isScalar, parseDocument, YAMLMap } from 'yaml';

/** Null removes the option. */
export type OptionValue = string | readonly string[] | null;

/**
 * The text of verwalter.yaml with these options. Keeps all other lines and comments. The text must be a valid options
 * file.
 */
export function withOptions(text: string, options: Readonly<Record<string, OptionValue>>): string {
  const entries = Object.entries(options);
  if (entries.length === 0) return text;
  // With this schema, `true` and `8379` are written without quotes.
  const document: Document = parseDocument(text, { schema: 'failsafe' });
  const map = isMap(document.contents) ? document.contents : new YAMLMap(document.schema);
  document.contents = map;
  for (const [name, value] of entries) {
    const node = document.createNode(value);
    const pair = map.items.find(({ key }) => isScalar(key) && String(key.value).replaceAll('_', '-') === name);
    if (value === null) map.items = map.items.filter((each) => each !== pair);
    else if (pair === undefined) map.add(document.createPair(name, node));
    else pair.value = node;
  }
  return document.toString({ lineWidth: 0, flowCollectionPadding: false });
}
