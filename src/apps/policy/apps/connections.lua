--- Decides which processes of other apps and which networks an app may reach.
local domains = require 'stellwerk/apps/domains'
local func = require 'stellwerk/func'
local releases = require 'stellwerk/apps/releases'
local connections = {}

--- For one app, and for all networks together.
local most_decisions = 200

--- The app whose process the target is. Nil for a network.
---@param target string
---@return string?
local function owner_of(target) return not target:find '^[%d.]+/%d+$' and target:match '^([%l%d][%l%d_-]*)/' or nil end

--- A decision applies to a process with all of its ports.
---@param entry string An entry of `reaches`.
---@return string
local function target_of(entry) return (entry:gsub(':%d+$', '')) end

--- The later one of the decisions for this app and for all stages of its project.
---@param round Round
---@param name string
---@param target string
---@return ConnectionState?
local function decision(round, name, target)
  local all, production = round.state.connections or {}, domains.production_of(name)
  local own, shared = all[name .. ' ' .. target], production and all[production .. '_ ' .. target]
  return shared and (not own or shared.at > own.at) and shared or own
end

--- The targets of all programs of the release, each with the set of its entries. The target itself stands for all ports.
---@param spec Release?
---@param set? table<string, table<string, true>> Those of other releases, to which it adds.
---@return table<string, table<string, true>>
local function targets_of(spec, set)
  set = set or {}
  for _, programs in ipairs(spec and { spec.processes, spec.jobs, { prepare = spec.prepare, shell = spec.shell } } or {}) do
    for _, program in pairs(programs) do
      for _, entry in ipairs(program.reaches) do
        local target = target_of(entry)
        set[target] = set[target] or {}
        set[target][entry] = true
      end
    end
  end
  return set
end

--- Another app with a release in use that names a process of this one, or nil.
---@param round Round
---@param app AppState
---@return string?
function connections.caller_of(round, app)
  for _, name in ipairs(func.keys(round.apps)) do
    for _, spec in pairs(name ~= app.name and round.apps[name].specs or {}) do
      for target in pairs(targets_of(spec)) do
        if owner_of(target) == app.name then return name end
      end
    end
  end
  return nil
end

--- The entries of the app's releases that lead to the other app. A rollback can bring back those of earlier ones.
---@param round Round
---@param app AppState
---@param owner string
---@return table<string, table<string, true>> As from `targets_of`.
local function targets_in(round, app, owner)
  local found = {}
  for _, release in ipairs(app.releases) do
    local spec = releases.spec(app, release.number) or release.served and releases.file(round, app.name, release.id) or nil
    targets_of(spec, found)
  end
  local own = {}
  for target, entries in pairs(found) do own[target] = owner_of(target) == owner and entries or nil end
  return own
end

---@param sender Sender
---@param name string
---@return boolean
local function has_right(sender, name) return not sender.roles or domains.may_act(sender, name) end

---@param name string
---@param target string
---@return string
local function fix_for(name, target)
  local owner = owner_of(target)
  return ('%s can allow it: stellwerk connections allow %s %s'):format(owner and 'Someone who may act on ' .. owner or 'An administrator', name, target)
end

--- Whether a deployment of the caller opens its ended connection. Not while the name of the target is free for anybody.
---@param round Round
---@param target string
---@param sender Sender
---@return boolean
local function may_resume(round, target, sender)
  local owner = round.apps[owner_of(target) or '']
  return owner ~= nil and not owner.removed and not owner.removing and has_right(sender, owner.name)
end

--- The ended connections to an app that is about to get its first release, by their keys.
---@param round Round
---@param app AppState
---@return table<string, ConnectionState>
local function former_callers(round, app)
  local found = {}
  for key, each in pairs(not app.release and not app.stopped and round.state.connections or {}) do
    found[key] = each.ended and owner_of(each.target) == app.name and decision(round, each.app, each.target) == each and each or nil
  end
  return found
end

--- The targets of the program that nobody has revoked, and that have not ended.
---@param round Round
---@param app AppState
---@param program Program
---@return string[]
function connections.open(round, app, program)
  if not round.state.connections then return program.reaches end
  return func.filter(program.reaches, function(entry) return (decision(round, app.name, target_of(entry)) or {}).allowed ~= false end)
end

--- Why the sender may not add a target of the release, or nil. Those of the serving release stay.
---@param round Round
---@param app AppState
---@param spec Release
---@param sender Sender
---@param warnings string[]
---@return string?
---@return string[]? ended the targets of the ended connections that it has warned of
function connections.refusal(round, app, spec, sender, warnings)
  local ended = {}
  -- An app that `distrust` has stopped keeps those of its last trusted release.
  local way_back = not app.release and releases.find(app, app.previous)
  local existing, problems = targets_of(way_back and releases.file(round, app.name, way_back.id) or releases.spec(app, app.release)), {}
  local targets = targets_of(spec)
  for _, target in ipairs(func.keys(targets)) do
    local owner, decided, serving = owner_of(target), decision(round, app.name, target), existing[target] or {}
    local added = func.filter(func.keys(targets[target]), function(entry) return not (serving[entry] or serving[target]) end)[1]
    local fix, has_ended = fix_for(app.name, target), decided and decided.ended
    local may_add = not sender.roles or sender.roles == 'all' or owner == app.name or owner and has_right(sender, owner)
    if decided and not decided.allowed and not has_ended then
      warnings[#warnings + 1] = ('%s cannot reach %s, because %s has revoked that. %s'):format(app.name, target, decided.by, fix)
    elseif added and not (decided and decided.allowed or may_add) then
      problems[#problems + 1] = ('%s may not reach %s (reaches). %s'):format(app.name, added, fix)
    elseif has_ended and not may_resume(round, target, sender) then
      warnings[#warnings + 1] = ('%s cannot reach %s, because %s was removed. %s'):format(app.name, target, owner, fix)
      ended[#ended + 1] = target
    end
  end
  for _, each in ipairs(func.values(former_callers(round, app))) do
    local caller = round.apps[each.app]
    if caller and spec.processes[each.target:match '/(.*)'] and targets_of(releases.spec(caller, caller.release))[each.target] then
      warnings[#warnings + 1] = has_right(sender, each.app) and ('%s can reach %s again, as before %s was removed.'):format(each.app, each.target, app.name)
        or ('%s cannot reach %s, because %s was removed. To allow it again: stellwerk connections allow %s %s')
          :format(each.app, each.target, app.name, each.app, each.target)
    end
  end
  return problems[1] and table.concat(problems, '\n'), ended[1] and ended
end

--- The ports on which a process listens, in ascending order. None for a database, which asks for a password at all of them.
---@param owner AppState
---@param process string
---@return integer[]
local function ports_of(owner, process)
  local set = {}
  for _, instance in pairs(owner.instances) do
    local program = not instance.kind and instance.process == process and releases.spec(owner, instance.release).processes[process]
    if program and not program.database then
      if instance.port then set[instance.port] = true end
      for _, text in ipairs(instance.ports or {}) do set[tonumber(text:match '%d+')] = true end
    end
  end
  return func.keys(set)
end

--- Why the release must name the port of a target, or nil. Servers often ask for no key at their internal ports, and
--- nothing tells which port a caller needs. An entry that has served stays valid, because a rollback cannot change it.
---@param round Round
---@param app AppState
---@param spec Release
---@param warnings string[]
---@return string?
function connections.ambiguity(round, app, spec, warnings)
  local problems, targets = {}, targets_of(spec)
  for _, target in ipairs(func.keys(targets)) do
    local owner = targets[target][target] and owner_of(target) ~= app.name and round.apps[owner_of(target) or '']
    local ports = owner and ports_of(owner, target:match '/(.*)') or {}
    if owner and #ports > 1 then
      local text = '%s listens on the ports %s, and reaches opens all of them. Name each port that %s needs, as in: reaches: [%s:PORT]'
      local has_served = (targets_in(round, app, owner.name)[target] or {})[target]
      table.insert(has_served and warnings or problems, text:format(target, table.concat(ports, ', '), app.name, target))
    end
  end
  return problems[1] and table.concat(problems, '\n')
end

--- Opens the ended connections from and to the app for which the sender may act on both sides. Call it for an accepted release.
---@param round Round
---@param app AppState
---@param spec Release
---@param sender Sender
function connections.resume(round, app, spec, sender)
  local callers, targets, kept = former_callers(round, app), targets_of(spec), {}
  for key, each in pairs(round.state.connections or {}) do
    local is_own = each.ended and each.app == app.name and targets[each.target] and decision(round, each.app, each.target) == each
    kept[key] = not (is_own and may_resume(round, each.target, sender) or callers[key] and has_right(sender, each.app)) and each or nil
  end
  round.state.connections = next(kept) and kept or nil
end

---@class ConnectionButton
---@field app? any
---@field target? any
---@field allowed? any
---@field by? any

--- The action `connection`. Neither app need exist.
---@param round Round
---@param role string? The app of the target. Nil for the role `hosts`, which decides about networks and copies of data.
---@param button ConnectionButton
---@return Answer
function connections.decide(round, role, button)
  local name, target = button.app, button.target
  if type(name) ~= 'string' or #name > 32 or not name:find '^[%l%d][%l%d_-]*$' then
    return { code = 'invalid', error = tostring(name) .. ' cannot be the name of an app.' }
  end
  local is_valid = type(target) == 'string' and #target <= 100 and (target:find '^[%d.]+/%d+$' or target:find '^[%l%d][%l%d_-]*/[%w_.-]+$')
  local source = type(target) == 'string' and #target <= 37 and target:match '^data:([%l%d][%l%d_-]*)$'
  if not (is_valid or source) or owner_of(target) ~= role then
    return { code = 'invalid', error = 'The target must be APP/PROCESS, data:APP, or a network such as 10.0.3.0/24.' }
  end
  if source and not name:find '_' then
    return { code = 'invalid', error = ('Only stages start with copied data. For all stages of %s, write %s_.'):format(name, name) }
  end
  if role == name then return { code = 'invalid', error = 'The processes of one app always reach each other.' } end
  local all, key = round.state.connections or {}, name .. ' ' .. target
  local decided = func.filter(func.values(all), function(each) return owner_of(each.target) == role and not each.ended end)
  if not all[key] and #decided >= most_decisions then
    return { code = 'limit', error = ('%s can have at most %d such decisions.'):format(role or 'Networks', most_decisions) }
  end
  local by = type(button.by) == 'string' and #button.by <= 100 and button.by or 'unknown'
  all[key] = { app = name, target = target, allowed = button.allowed == true, by = by, at = math.max(round.now, (all[key] or { at = 0 }).at + 1) }
  round.state.connections = all
  return { revision = 0 }
end

--- A later app of the same name may belong to somebody else, so it inherits no consent: the connections to the app end.
--- Callers stay revoked.
---@param round Round
---@param app AppState
function connections.forget(round, app)
  local before, kept = round.state.connections or {}, {}
  for key, each in pairs(before) do
    local caller = round.apps[each.app]
    local is_obsolete = each.ended and not (caller and targets_in(round, caller, owner_of(each.target) or '')[each.target])
    local is_target = owner_of(each.target) == app.name or each.target == 'data:' .. app.name
    kept[key] = not (is_obsolete or each.app == app.name or each.allowed and (each.app == app.name .. '_' or is_target)) and each or nil
  end
  for name, caller in pairs(round.apps) do
    for target in pairs(name ~= app.name and not caller.removing and targets_in(round, caller, app.name) or {}) do
      local key, decided = name .. ' ' .. target, decision(round, name, target)
      if not decided or decided.allowed then
        kept[key] = { app = name, target = target, allowed = false, ended = true, by = 'unknown', at = math.max(round.now, (decided or { at = 0 }).at + 1) }
      end
    end
  end
  round.state.connections = next(kept) and kept or nil
end

return connections
