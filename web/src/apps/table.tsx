import type { ComponentChildren } from 'preact';

export interface TableColumn<Row> {
  readonly title: string;
  readonly cell: (row: Row) => ComponentChildren;
  /** `text` may wrap. On a phone, `text` and `acts` take the whole width. */
  readonly kind?: 'text' | 'acts';
}

interface Props<Row> {
  readonly rows: readonly Row[];
  readonly keyOf: (row: Row) => string | number;
  /** The first one names the row. */
  readonly columns: readonly TableColumn<Row>[];
}

interface SectionProps<Row> extends Props<Row> {
  readonly title: string;
  /** Follow the table. */
  readonly children?: ComponentChildren;
}

/** A section with a table, or nothing if there are no rows. */
export function TableSection<Row>({ title, children, ...table }: SectionProps<Row>) {
  if (table.rows.length === 0) return null;
  return (
    <section aria-label={title}>
      <h2>{title}</h2>
      <Table {...table} />
      {children}
    </section>
  );
}

export function Table<Row>({ rows, keyOf, columns }: Props<Row>) {
  const [first, ...others] = columns;
  return (
    <table class="cards app-table">
      <thead>
        <tr>
          {columns.map((column) => (
            <th key={column.title} scope="col">
              <span class={column.kind === 'acts' ? 'hidden' : undefined}>{column.title}</span>
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr key={keyOf(row)}>
            <th scope="row">{first?.cell(row)}</th>
            {others.map((column) => (
              <td key={column.title} class={column.kind} data-label={column.kind === 'acts' ? undefined : column.title}>
                {column.cell(row)}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}
