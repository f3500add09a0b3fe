--- Renames and removes volumes in the state. An order then lets the keepers do the same with the folders.
-- A release that still has the old name must not get an empty volume instead, so the state remembers these names:
-- `app.renamed` has the new name of each, and `app.dropped` the last release from before its removal.
local func = require 'stellwerk/func'
local instances = require 'stellwerk/apps/instances'
local orders = require 'stellwerk/apps/orders'
local releases = require 'stellwerk/apps/releases'
local silence = require 'stellwerk/apps/silence'
local stored = require 'stellwerk/apps/stored'
local volumes = require 'stellwerk/apps/volumes'
local naming = {}

--- `NamingAction` of src/apps/model/api.ts.
---@class NamingButton
---@field volume? any
---@field to? any
---@field snapshot? any

---@param code RefusalCode
---@param text string
---@param ... any
---@return Answer answer
local function refusal(code, text, ...) return { code = code, error = text:format(...) } end

---@param value any
---@return boolean
local function is_name(value)
  return type(value) == 'string' and #value <= 32 and value:find '^[%l%d][%l%d-]*$' ~= nil and not value:find '%-$'
end

local note = orders.note

--- The order that is to bring back a removed volume of this name.
---@param app AppState
---@param name string
---@return VolumeOrder?
local function returning(app, name) return orders.find(app, function(order) return order.awaits and order.volume == name end) end

---@param app AppState
---@param name string
---@return string
local function returning_text(app, name)
  return ('The removed volume "%s" is being brought back. Wait for its host, or cancel that: stellwerk volumes remove %s/%s'):format(name, app.name, name)
end

--- Why the release cannot get one of its volumes, or nil.
---@param app AppState
---@param spec Release
---@param number? integer Of a kept release.
---@return string?
function naming.problem(app, spec, number)
  for _, name in ipairs(func.keys(volumes.users(spec))) do
    local to, last = (app.renamed or {})[name], (app.dropped or {})[name]
    if returning(app, name) then
      return returning_text(app, name)
    elseif not app.volumes[name] and app.volumes[to or ''] then
      return ('The release uses the volume "%s", which is now called "%s". Use that name, or run: stellwerk volumes rename %s/%s %s')
        :format(name, to, app.name, to, name)
    elseif not app.volumes[name] and number and last and number <= last then
      return ('r%d uses the volume "%s", which was removed. To get it back: stellwerk volumes remove %s/%s --undo'):format(number, name, app.name, name)
    end
  end
  return nil
end

--- Why the folder of the volume cannot get another name now, or nil.
---@param round Round
---@param app AppState
---@param name string
---@return string?
local function obstacle(round, app, name)
  local identity = app.identities[name]
  local run = instances.holder(app, { volumes = { name } }, function(instance) return instance.kind ~= nil end)
  if identity.away then return ('is on %s, which %s'):format(identity.host, silence.text(round:host(identity.host))) end
  if identity.moving or identity.claim then return 'is being created, moved or restored. Try again when that has ended' end
  if run then return ('is in use by %s. Try again when that has ended'):format(instances.name(run)) end
  return not stored.keeper(round:host(identity.host)) and ('is on %s, whose keeper is down. See stellwerk doctor there'):format(identity.host) or nil
end

---@param host Host
---@param app AppState
---@param name string
---@return boolean
local function has_data(host, app, name) return volumes.copy_on(host, app, name) ~= nil or stored.on(host, app, name).snapshots ~= '' end

--- Why the volume with this id cannot get the name, or nil.
---@param round Round
---@param app AppState
---@param id string
---@param to string
---@return Answer?
local function name_conflict(round, app, id, to)
  if returning(app, to) then return { code = 'busy', error = returning_text(app, to) } end
  for _, host in ipairs(round.host_list) do
    local order = orders.find(app, function(each) return each.kind ~= 'discard' and each.names[to] and each.hosts[host.id or ''] end)
    local entry = order and order.hosts[host.id]
    if has_data(host, app, to) and not (order and order.id == id) then
      if not entry then
        return refusal('conflict', '%s has data under the name "%s". To remove it: stellwerk volumes remove %s/%s', host.name, to, app.name, to)
      end
      local text = ('%s has not yet given up the name "%s". See stellwerk status.'):format(host.name, to)
      return { code = 'busy', error = text, retry = not (entry.failure or entry.silent) or nil }
    end
  end
  return nil
end

--- The users of the volume stop. The new name counts as missing until the keeper has renamed the folder.
---@param round Round
---@param app AppState
---@param button NamingButton
---@return Answer answer
function naming.rename(round, app, button)
  local name, to = button.volume, button.to
  if type(name) ~= 'string' or not is_name(to) then
    return refusal('invalid', 'The name of a volume has up to 32 lower-case letters, digits and inner dashes.')
  end
  if not app.volumes[name] and (app.renamed or {})[name] == to and app.volumes[to] then
    return { host = app.volumes[to], order = orders.give(round, app, { kind = 'rename', volume = to, from = name, id = app.identities[to].id }) }
  end
  if not app.volumes[name] then return refusal('not-found', '%s has no volume "%s".', app.name, name) end
  if app.volumes[to] then return refusal('conflict', '%s has a volume "%s" already.', app.name, to) end
  if app.removing or releases.update(app) then return refusal('busy', '%s is being deployed or removed. Try again when that has ended.', app.name) end
  local identity = app.identities[name]
  -- If the folder has not got its last name, it can still get another, such as the one that it has.
  local is_renaming = identity.lost == 'missing' and ((orders.of(app, identity.id) or {}).hosts or {})[identity.host_id or '']
  local problem = obstacle(round, app, name) or identity.lost and not is_renaming and 'is lost. See stellwerk status'
  if problem then return refusal('unavailable', 'The volume "%s" %s.', name, problem) end
  local conflict = name_conflict(round, app, identity.id, to)
  if conflict then return conflict end

  for _, instance in pairs(app.instances) do
    if volumes.shared({ volumes = { name } }, instances.program(app, instance))[1] then instances.retire(round, app, instance) end
  end
  app.volumes[to], app.identities[to], app.volumes[name], app.identities[name] = identity.host, identity, nil, nil
  identity.lost = 'missing'
  for earlier, present in pairs(app.renamed or {}) do app.renamed[earlier] = present == name and to or present end
  note(app, 'renamed', name, to)
  note(app, 'renamed', to, nil)
  round:note(app, ('the volume "%s" is now called "%s"'):format(name, to))
  return { host = identity.host, order = orders.give(round, app, { kind = 'rename', volume = to, from = name, id = identity.id }) }
end

--- The volume that `remove` means: that of the state, the one of an open order, or a folder that the state does not know.
---@param round Round
---@param app AppState
---@param name string
---@return { id: string?, generation: number? }
local function removal_of(round, app, name)
  if app.identities[name] then return app.identities[name] end
  local open = orders.find(app, function(order) return order.volume == name and (order.kind == 'remove' or order.awaits) end)
  if open then return { id = open.id, generation = open.awaits } end
  local best, used = {}, {}
  for _, identity in pairs(app.identities) do used[identity.id] = true end
  for _, host in ipairs(round.host_list) do
    local found = volumes.copy_on(host, app, name) or (stored.on(host, app, name).replicas or {})[1]
    if found and found.id and not used[found.id] and not orders.of(app, found.id) and found.generation > (best.generation or 0) then best = found end
  end
  return best
end

--- The present name of a volume that a host still has under this one. A rename without orders can leave that behind.
---@param round Round
---@param app AppState
---@param name string
---@return string?
local function left_behind(round, app, name)
  for _, host in ipairs(round.host_list) do
    local found = volumes.copy_on(host, app, name) or (stored.on(host, app, name).replicas or {})[1]
    for present, identity in pairs(found and app.identities or {}) do
      if found.id == identity.id and not orders.of(app, identity.id) then return present end
    end
  end
  return nil
end

--- Forgets a volume that nothing uses. For the former name of a volume, it lets new releases use that name again.
---@param round Round
---@param app AppState
---@param button NamingButton
---@return Answer answer
function naming.remove(round, app, button)
  ---@type any, UpdateState?
  local name, update = button.volume, releases.update(app)
  if type(name) ~= 'string' or #name > 64 then return refusal('invalid', 'volume must be the name of a volume.') end
  if app.removing then return refusal('busy', '%s is being removed. Try again when that is complete.', app.name) end
  for _, number in pairs { serving = app.release, coming = update and update.release } do
    local users = volumes.users(releases.spec(app, number))
    if users[name] then return refusal('conflict', '%s of r%d uses the volume "%s". Deploy a release without it first.', users[name], number, name) end
    -- The removal frees the former names, so this release would start with an empty volume.
    local former = func.filter(func.keys(users), function(each) return (app.renamed or {})[each] == name end)[1]
    if former then
      local text = '%s of r%d uses the volume "%s" under its former name "%s". Deploy a release without it first.'
      return refusal('conflict', text, users[former], number, name, former)
    end
  end
  if instances.holder(app, { volumes = { name } }) then return { code = 'busy', error = ('The volume "%s" is still in use.'):format(name), retry = true } end
  local problem = app.volumes[name] and round.hosts[app.volumes[name]] and obstacle(round, app, name)
  if problem then return refusal('unavailable', 'The volume "%s" %s.', name, problem) end
  local to = not app.volumes[name] and (app.renamed or {})[name]
  if to and (app.identities[to] or {}).lost then
    return refusal('conflict', 'The folder may still have this name. Complete the change: stellwerk volumes rename %s/%s %s', app.name, name, to)
  end

  for _, each in ipairs(func.keys(app.renamed or {})) do
    if each == name or app.renamed[each] == name then
      note(app, 'dropped', each, app.numbered)
      note(app, 'renamed', each, nil)
    end
  end
  local removal = removal_of(round, app, name)
  app.volumes[name], app.identities[name] = nil, nil
  note(app, 'dropped', name, app.numbered)
  round:note(app, ('the volume "%s" is removed'):format(name))
  if to and not func.filter(round.host_list, function(host) return has_data(host, app, name) end)[1] then return {} end
  local present = not removal.id and left_behind(round, app, name)
  if present then return { order = orders.give(round, app, { kind = 'rename', volume = present, from = name, id = app.identities[present].id }) } end
  local order = orders.give(round, app, { kind = 'remove', volume = name, id = removal.id })
  -- A repetition knows less than the first action.
  if removal.generation or not removal.id and func.filter(round.host_list, function(host) return has_data(host, app, name) end)[1] then
    note(app, 'removals', name, removal.id and { id = removal.id, generation = removal.generation } or nil)
  end
  return { order = order }
end

--- The last volume that was removed under this name. A host that catches up late removes an earlier one last, so the
-- times of the hosts count only if the state does not know it, as after the removal of the app.
---@param round Round
---@param app AppState
---@param name string
---@return { id: string?, generation: number? }?
local function last_removal(round, app, name)
  local known = (app.removals or {})[name] or orders.find(app, function(order) return order.kind == 'remove' and order.volume == name end)
  if known then return known --[[@as Removal]] end
  local last
  for _, host in ipairs(round.host_list) do
    local found = stored.on(host, app, name).removed
    local is_same = found and last and found.id and found.id == last.id
    if found and (not last or is_same and found.generation > last.generation or not is_same and found.at > last.at) then last = found end
  end
  return last
end

--- Orders the hosts to bring back a removed volume. It becomes a volume of the app again when its folder is there.
---@param round Round
---@param app AppState
---@param button NamingButton
---@return Answer answer
function naming.unremove(round, app, button)
  local name = button.volume
  if type(name) ~= 'string' or #name > 64 then return refusal('invalid', 'volume must be the name of a volume.') end
  if app.removing then return refusal('busy', '%s is being removed. Try again when that is complete.', app.name) end
  local identity = app.identities[name]
  if identity then
    if (orders.of(app, identity.id) or {}).kind ~= 'unremove' then return refusal('conflict', '%s has a volume "%s" on %s.', app.name, name, identity.host) end
    return { order = orders.give(round, app, { kind = 'unremove', volume = name, id = identity.id }) }
  end
  ---@type UpdateState?
  local update = releases.update(app)
  for _, number in pairs { serving = app.release, coming = update and update.release } do
    if volumes.users(releases.spec(app, number))[name] and not app.volumes[(app.renamed or {})[name] or ''] then
      return refusal('conflict', 'r%d is about to get a new volume "%s". Deploy a release without it first.', number, name)
    end
  end
  local open = returning(app, name)
  local removal = open and { id = open.id, generation = open.awaits } or last_removal(round, app, name)
  if not removal then return { code = 'not-found', error = ('No host reports a removed volume "%s".'):format(name), retry = true } end
  for other, each in pairs(app.identities) do
    if each.id == removal.id then return refusal('conflict', 'That volume is back, and is now called "%s".', other) end
  end
  return { order = orders.give(round, app, { kind = 'unremove', volume = name, id = removal.id, awaits = removal.generation or 0 }) }
end

--- Orders the hosts to delete a snapshot.
---@param round Round
---@param app AppState
---@param button NamingButton
---@return Answer answer
function naming.discard(round, app, button)
  local name, snapshot = button.volume, button.snapshot
  if type(name) ~= 'string' or #name > 64 or type(snapshot) ~= 'string' or #snapshot > 64 or not snapshot:find '^[%w_][%w_-]*$' then
    return refusal('invalid', 'volume and snapshot must name a volume and one of its snapshots.')
  end
  if app.removing then return refusal('busy', '%s is being removed. Try again when that is complete.', app.name) end
  local identity = app.identities[name] or {}
  if identity.snapshot == snapshot then return refusal('busy', 'That snapshot is being restored.') end
  if round:host(identity.host).silent then return refusal('unavailable', 'The agent of %s is down. Start it first.', identity.host) end
  if identity.lost or identity.away then return refusal('unavailable', 'The volume "%s" is lost, so its snapshots may be all that is left.', name) end
  return { order = orders.give(round, app, { kind = 'discard', volume = name, snapshot = snapshot }) }
end

return naming
