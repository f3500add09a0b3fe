import type { LuaState } from './lua-api.ts';
import type { LuaVm } from './lua-vm.ts';

/** Deeper nesting indicates a mistake or a cyclic table. */
export const maxDepth = 100;
export const maxWhole = 2 ** 53;

/** Stack indexes of the markers, such as json.null, in the running C function. */
export interface PushMarks {
  readonly null: number;
  readonly readArray: number;
}

/**
 * Pushes a JSON value. Null becomes json.null in an array and nil elsewhere, so objects lose such keys. Must run within
 * a Lua call, so that errors unwind to the enclosing pcall.
 */
export function pushJson(vm: LuaVm, state: LuaState, value: unknown, marks: PushMarks): void {
  const { api } = vm;
  // A table and a key for each level.
  if (api.lua_checkstack(state, 2 * maxDepth + 8) === 0) vm.raise(state, 'too deep for the stack');
  const push = (item: unknown, depth: number): void => {
    switch (typeof item) {
      case 'string':
        vm.pushText(state, item);
        return;
      case 'number':
        if (Number.isInteger(item) && item <= maxWhole && item >= -maxWhole) api.lua_pushinteger(state, BigInt(item));
        else api.lua_pushnumber(state, item);
        return;
      case 'boolean':
        api.lua_pushboolean(state, item ? 1 : 0);
        return;
      case 'object': {
        if (item === null) {
          api.lua_pushnil(state);
          return;
        }
        if (depth > maxDepth) vm.raise(state, `nested deeper than ${maxDepth}`);
        if (Array.isArray(item)) {
          api.lua_createtable(state, item.length, 0);
          api.lua_pushvalue(state, marks.readArray);
          api.lua_setmetatable(state, -2);
          for (let i = 0; i < item.length; i++) {
            const element: unknown = item[i];
            if (element === null || element === undefined) api.lua_pushvalue(state, marks.null);
            else push(element, depth + 1);
            api.lua_rawseti(state, -2, BigInt(i + 1));
          }
          return;
        }
        const keys = Object.keys(item);
        api.lua_createtable(state, 0, keys.length);
        for (const key of keys) {
          const field = (item as Record<string, unknown>)[key];
          if (field === null || field === undefined) continue;
          vm.pushText(state, key);
          push(field, depth + 1);
          api.lua_rawset(state, -3);
        }
        return;
      }
      default:
        api.lua_pushnil(state);
    }
  };
  push(value, 0);
}
