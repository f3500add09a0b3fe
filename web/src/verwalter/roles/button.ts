import { isRecord, type Shape, shapeOf } from './shape.ts';

/** One of a schedule's `global_actions`, `daemon_actions`, `version_buttons` or a migration's `buttons`. */
export interface Button {
  readonly id: string;
  readonly title: string;
  readonly kind: ButtonKind;
  /** The confirmation prompt, or null if none is needed. */
  readonly confirm: string | null;
  readonly icon: string | null;
  readonly description: string | null;
  /** For `global_actions`: also show the button on the Cluster page. */
  readonly home: boolean;
  /** Sent unchanged with the action. */
  readonly data: unknown;
}

export type ButtonKind = 'default' | 'primary' | 'success' | 'warning' | 'danger';

const kinds: Readonly<Record<string, ButtonKind>> = {
  default: 'default',
  primary: 'primary',
  info: 'primary',
  success: 'success',
  warning: 'warning',
  danger: 'danger',
};

/** Skips buttons without an id, because they cannot be sent. */
export function readButtons(owner: Shape, key: string, odd: string[]): readonly Button[] {
  return owner.list(key).flatMap((item, index) => {
    const at = `${owner.path}.${key}[${index}]`;
    if (!isRecord(item)) {
      odd.push(`${at} is no object`);
      return [];
    }
    const shape = shapeOf(item, at, odd);
    const id = shape.text('id');
    if (id === null) {
      odd.push(`${at} has no id`);
      return [];
    }
    const kind = shape.text('kind');
    return [
      {
        id,
        title: shape.text('title') ?? id,
        // Show the button even if its kind is unknown.
        kind: kind !== null && Object.hasOwn(kinds, kind) ? (kinds[kind] ?? 'default') : 'default',
        confirm: shape.text('confirm'),
        icon: shape.text('icon'),
        description: shape.text('description'),
        home: shape.flag('home') ?? false,
        data: item.data,
      },
    ];
  });
}

export interface HomeRole {
  readonly role: string;
  readonly title: string;
  readonly badge: string | null;
  readonly buttons: readonly Button[];
}

/** The buttons for the Cluster page, by role. */
export function readHomeButtons(data: unknown): readonly HomeRole[] {
  // The role's page reports shape warnings.
  return shapeOf(data, '', [])
    .each('roles')
    .map(([role, shape]) => ({
      role,
      title: shape.text('title') ?? role,
      badge: shape.text('badge'),
      buttons: readButtons(shape, 'global_actions', []).filter(({ home }) => home),
    }))
    .filter(({ buttons }) => buttons.length > 0);
}

/** Fills placeholders such as `{version}` in a title or prompt. Unknown ones stay unchanged. */
export function filled(text: string, names: Readonly<Record<string, string>>): string {
  return text.replace(/\{(\w+)\}/g, (all, name: string) => (Object.hasOwn(names, name) ? (names[name] ?? all) : all));
}
