/** A pointer to a lua_State in the memory of its VM. */
export type LuaState = number;

/** Functions of the Lua 5.4 C API (reference manual, section 4.6) as the module exports them; lua_Integer is a BigInt. */
export interface LuaApi {
  readonly memory: WebAssembly.Memory;
  readonly __indirect_function_table: WebAssembly.Table;
  __wasm_call_ctors(): void;
  setThrew(threw: number, value: number): void;
  stackSave(): number;
  stackRestore(pointer: number): void;
  malloc(bytes: number): number;
  free(pointer: number): void;
  luaL_newstate(): LuaState;
  luaL_openlibs(state: LuaState): void;
  luaL_loadbufferx(state: LuaState, text: number, bytes: number, name: number, mode: number): number;
  lua_pcallk(state: LuaState, args: number, results: number, handler: number, context: number, k: number): number;
  lua_checkstack(state: LuaState, slots: number): number;
  lua_settop(state: LuaState, index: number): void;
  lua_type(state: LuaState, index: number): number;
  lua_toboolean(state: LuaState, index: number): number;
  lua_tolstring(state: LuaState, index: number, length: number): number;
  lua_topointer(state: LuaState, index: number): number;
  lua_pushnil(state: LuaState): void;
  lua_pushboolean(state: LuaState, value: number): void;
  lua_pushinteger(state: LuaState, value: bigint): void;
  lua_pushnumber(state: LuaState, value: number): void;
  lua_pushlstring(state: LuaState, text: number, bytes: number): number;
  lua_pushvalue(state: LuaState, index: number): void;
  lua_pushcclosure(state: LuaState, fn: number, upvalues: number): void;
  lua_createtable(state: LuaState, items: number, fields: number): void;
  lua_setmetatable(state: LuaState, index: number): number;
  lua_rawset(state: LuaState, index: number): void;
  lua_rawseti(state: LuaState, index: number, n: bigint): void;
  lua_tothread(state: LuaState, index: number): LuaState;
  lua_error(state: LuaState): never;
  lua_sethook(state: LuaState, hook: number, mask: number, count: number): void;
  lua_getstack(state: LuaState, level: number, activation: number): number;
  lua_getinfo(state: LuaState, what: number, activation: number): number;
}
