import { isRecord, type Shape, shapeOf } from './shape.ts';

/** One of a schedule's `global_actions`, `daemon_actions`, `version_buttons` or a migration's `buttons`. */
export interface Button {
  readonly id: string;
  readonly title: string;
  readonly kind: ButtonKind;
  /** Asked before; null: it is pressed at once. */
  readonly confirm: string | null;
  readonly icon: string | null;
  readonly description: string | null;
  /** Of `global_actions`: on the page Cluster too. */
  readonly home: boolean;
  /** Sent with the press as it is. */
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

/** What has no id cannot be pressed, and is left out. */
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
        // A kind that is not known is no reason to hide the button.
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

/** The roles that have buttons for the page Cluster, and those buttons. */
export function readHomeButtons(data: unknown): readonly HomeRole[] {
  // The page of the role says what of it is odd.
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

/** `{version}` and the like in a title or a question, by what is pressed; other braces stay. */
export function filled(text: string, names: Readonly<Record<string, string>>): string {
  return text.replace(/\{(\w+)\}/g, (all, name: string) => (Object.hasOwn(names, name) ? (names[name] ?? all) : all));
}
