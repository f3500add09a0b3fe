declare module '*/compose.schema.json' {
  const schema: unknown;
  // biome-ignore lint/style/noDefaultExport: a JSON module has no other export
  export default schema;
}
