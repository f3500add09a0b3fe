--- Decides which processes of other apps and which networks an app may reach.
local capabilities = require 'stellwerk/apps/capabilities'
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

--- The targets of all programs of the release, as a set.
---@param spec Release?
---@return table<string, true>
local function targets_of(spec)
  local set = {}
  for _, programs in ipairs(spec and { spec.processes, spec.jobs, { prepare = spec.prepare, shell = spec.shell } } or {}) do
    for _, program in pairs(programs) do
      for _, target in ipairs(program.reaches) do set[target] = true end
    end
  end
  return set
end

--- The targets of the program that nobody has revoked.
---@param round Round
---@param app AppState
---@param program Program
---@return string[]
function connections.open(round, app, program)
  if not round.state.connections then return program.reaches end
  return func.filter(program.reaches, function(target) return (decision(round, app.name, target) or {}).allowed ~= false end)
end

--- Why the sender may not add a target of the release, or nil. Those of the serving release stay.
---@param round Round
---@param app AppState
---@param spec Release
---@param sender Sender
---@param warnings string[]
---@return string?
function connections.refusal(round, app, spec, sender, warnings)
  -- An app that `distrust` has stopped keeps those of its last trusted release.
  local way_back = not app.release and releases.find(app, app.previous)
  local existing, problems = targets_of(way_back and releases.file(round, app.name, way_back.id) or releases.spec(app, app.release)), {}
  for _, target in ipairs(func.keys(targets_of(spec))) do
    local owner, decided = owner_of(target), decision(round, app.name, target)
    local fix = ('%s can allow it: stellwerk connections allow %s %s'):format(
      owner and 'Someone who may act on ' .. owner or 'An administrator', app.name, target)
    local has_right = not sender.roles or sender.roles == 'all' or owner == app.name or owner and domains.may_act(sender, owner)
    if decided and not decided.allowed then
      warnings[#warnings + 1] = ('%s cannot reach %s, because %s has revoked that. %s'):format(app.name, target, decided.by, fix)
    elseif not (decided or existing[target] or has_right) then
      problems[#problems + 1] = ('%s may not reach %s (reaches). %s'):format(app.name, target, fix)
    end
  end
  return problems[1] and table.concat(problems, '\n')
end

---@class ConnectionButton
---@field app? any
---@field target? any
---@field allowed? any
---@field by? any

--- The action `connection`. Neither app need exist.
---@param round Round
---@param role string? The app of the target. Nil for the role `hosts`, which decides about networks.
---@param button ConnectionButton
---@return Answer
function connections.decide(round, role, button)
  local name, target = button.app, button.target
  if type(name) ~= 'string' or #name > 32 or not name:find '^[%l%d][%l%d_-]*$' then
    return { error = tostring(name) .. ' cannot be the name of an app.' }
  end
  local is_valid = type(target) == 'string' and #target <= 100 and (target:find '^[%d.]+/%d+$' or target:find '^[%l%d][%l%d_-]*/[%w_.-]+$')
  if not is_valid or owner_of(target) ~= role then
    return { error = 'The target must be APP/PROCESS, or a network such as 10.0.3.0/24.' }
  end
  if role == name then return { error = 'The processes of one app always reach each other.' } end
  -- An older leader would forget the decision.
  if not capabilities.have_all(round.state.hosts, 'connections') then return { error = 'This needs version 0.4.0 on all hosts. Upgrade them first.' } end
  local all, key = round.state.connections or {}, name .. ' ' .. target
  if not all[key] and #func.filter(func.values(all), function(each) return owner_of(each.target) == role end) >= most_decisions then
    return { error = ('%s can have at most %d such decisions.'):format(role or 'Networks', most_decisions) }
  end
  local by = type(button.by) == 'string' and #button.by <= 100 and button.by or 'unknown'
  all[key] = { app = name, target = target, allowed = button.allowed == true, by = by, at = math.max(round.now, (all[key] or { at = 0 }).at + 1) }
  round.state.connections = all
  return { revision = 0 }
end

--- A later app of the same name may belong to somebody else, so it inherits no consent. Callers stay revoked.
---@param round Round
---@param app AppState
function connections.forget(round, app)
  local kept = {}
  for key, each in pairs(round.state.connections or {}) do
    kept[key] = not (each.app == app.name or each.allowed and (each.app == app.name .. '_' or owner_of(each.target) == app.name)) and each or nil
  end
  round.state.connections = next(kept) and kept or nil
end

return connections
