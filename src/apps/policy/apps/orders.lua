--- Records what the keepers are to do with the folders and snapshots of volumes, and follows their reports.
-- src/apps/model/volume-orders.ts describes an order.
local func = require 'stellwerk/func'
local instances = require 'stellwerk/apps/instances'
local json = require 'stellwerk/json'
local stored = require 'stellwerk/apps/stored'
local volumes = require 'stellwerk/apps/volumes'
local orders = {}

--- A refused `discard` leaves nothing to repair, so it is shown only for a while.
local refusal_shown_ms = 3600000

--- Sets a key of a table that the state omits while it is empty.
---@param app AppState
---@param field 'renamed'|'dropped'|'removals'
---@param name string
---@param value string|integer|Removal|nil
function orders.note(app, field, name, value)
  local names = app[field] or {}
  names[name] = value
  app[field] = next(names) and names or nil
end

--- The newest open order that passes the test.
---@param app AppState
---@param test fun(order: VolumeOrder): any
---@return VolumeOrder?
function orders.find(app, test)
  local found = func.filter(app.orders or {}, test)
  return found[#found]
end

--- The open order for the volume with this id.
---@param app AppState
---@param id string?
---@return VolumeOrder?
function orders.of(app, id) return id and orders.find(app, function(order) return order.id == id end) or nil end

--- Whether the host is still to remove what it has under the name.
---@param app AppState
---@param name string
---@param host Host
---@return boolean
function orders.removes(app, name, host)
  return orders.find(app, function(order) return order.kind == 'remove' and order.names[name] and order.hosts[host.id or ''] end) ~= nil
end

--- Orders all hosts, because a silent one may have anything. Returns the token.
---@param round Round
---@param app AppState
---@param wish { kind: 'rename'|'remove'|'unremove'|'discard', volume: string, id: string?, from: string?, snapshot: string?, awaits: number? }
---@return string
function orders.give(round, app, wish)
  ---@type VolumeOrder
  local order = {
    token = volumes.new_id(round), kind = wish.kind, volume = wish.volume, id = wish.id, snapshot = wish.snapshot, awaits = wish.awaits,
    names = { [wish.volume] = round.now, [wish.from or wish.volume] = round.now }, pending = round:mark(), hosts = {},
  }
  for name, known in pairs(round.state.hosts) do order.hosts[known.id] = { name = name } end
  app.orders = app.orders or json.array {}
  local position = #app.orders + 1
  for index, earlier in ipairs(app.orders) do
    if earlier.id == order.id and earlier.snapshot == order.snapshot and (order.id or earlier.volume == order.volume) then
      position = index
      for name, time in pairs(earlier.names) do order.names[name] = order.names[name] or time end
      -- A silent host may still have the volume as a removed one.
      if earlier.kind == 'unremove' and order.kind == 'rename' then order.kind = 'unremove' end
    end
  end
  app.orders[position] = order
  return order.token
end

--- Whether the volumes have changed in a way that the order would harm. `isObsolete` of order-plan.ts has the same rule.
---@param app AppState
---@param order VolumeOrder
---@return boolean
local function is_obsolete(app, order)
  if order.kind == 'discard' then return false end
  if order.kind == 'remove' then
    return func.filter(func.values(app.identities), function(identity) return identity.id == order.id end)[1] ~= nil
  end
  local present = app.identities[order.volume]
  return app.wipe == true or (present and present.id ~= order.id or not present and not order.awaits)
end

--- What remains for the host to do, or nil.
---@param round Round
---@param app AppState
---@param order VolumeOrder
---@param host Host
---@param before OrderedHost
---@return OrderedHost?
local function remainder(round, app, order, host, before)
  local keeper, folders = stored.keeper(host), host.facts and host.facts.volumes
  if not keeper then
    local names = func.filter(func.keys(order.names), function(name) return volumes.copy_on(host, app, name) end)
    if folders and not names[1] and not (round.state.hosts[host.name] or {}).pool then return nil end
    return { name = host.name, silent = true, failure = before.failure, busy = before.busy }
  end
  local report, copy = (keeper.orders or {})[order.token], volumes.copy_on(host, app, order.volume)
  if not report or report.failure then return { name = host.name, failure = report and report.failure, busy = report and report.busy } end
  -- The tree reports the folders, and may be behind the keeper.
  local is_behind = order.awaits and report.folder and not copy or order.kind == 'remove' and not report.folder and volumes.has_files(copy)
  return is_behind and { name = host.name } or nil
end

--- Makes the newest folder that has returned a volume of the app again.
---@param round Round
---@param app AppState
---@param order VolumeOrder
local function reinstate(round, app, order)
  local best, generation = nil, order.awaits - 1
  for _, host in ipairs(round.host_list) do
    local entry, copy = order.hosts[host.id or ''], volumes.copy_on(host, app, order.volume)
    if entry and not (entry.silent or entry.failure) then return end
    if not entry and copy and volumes.has_files(copy) and copy.id == order.id and (copy.generation or 0) > generation then
      best, generation = host, copy.generation or 0
    end
  end
  if not best then return end
  order.id = volumes.assign(round, app, order.volume, best, 'keep', order.id).id
  orders.note(app, 'dropped', order.volume, nil)
  orders.note(app, 'renamed', order.volume, nil)
  round:note(app, ('the volume "%s" is back on %s'):format(order.volume, best.name))
end

--- Returns whether the order stays open.
---@param round Round
---@param app AppState
---@param order VolumeOrder
---@return boolean
local function follow(round, app, order)
  if is_obsolete(app, order) then return false end
  if order.pending and instances.is_applied(round, order.pending) then order.pending = nil end
  -- A host that has left the cluster is not in this list.
  local hosts = {}
  for _, host in ipairs(round.host_list) do
    local before = order.hosts[host.id or '']
    local entry = before and remainder(round, app, order, host, before)
    if before and entry and entry.failure and order.kind == 'discard' then entry.since = before.since or round.now end
    if entry and not (entry.since and round:reached(entry.since + refusal_shown_ms)) then hosts[host.id] = entry end
  end
  order.hosts = hosts
  if order.awaits and not order.pending and not app.removing and not app.volumes[order.volume] then reinstate(round, app, order) end
  if app.volumes[order.volume] then order.awaits = nil end
  return next(hosts) ~= nil
end

---@param round Round
---@param app AppState
function orders.step(round, app)
  if app.orders then
    local open = func.filter(app.orders, function(order) return follow(round, app, order) end)
    app.orders = open[1] and json.array(open) or nil
  end
  for _, name in ipairs(func.keys(app.removals or {})) do
    if app.wipe and not app.orders or (app.identities[name] or {}).id == app.removals[name].id then orders.note(app, 'removals', name, nil) end
  end
  -- An open order is for an earlier volume of the name, which an undo must not prefer.
  for name, identity in pairs(app.wipe and app.orders and app.identities or {}) do
    orders.note(app, 'removals', name, { id = identity.id, generation = identity.generation })
  end
end

return orders
