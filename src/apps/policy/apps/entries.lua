--- The entry of an app in the state: its creation, its revision and its last actions.
local domains = require 'stellwerk/apps/domains'
local json = require 'stellwerk/json'
local entries = {}

local kept_actions = 5

--- It counts as removed until it gets a release or a role.
---@param name string
---@return AppState
function entries.new(name)
  return { name = name, removed = true, changed = 0, revision = 0, numbered = 0, runs = 0, releases = json.array {}, updates = json.array {},
    specs = {}, instances = {}, processes = {}, jobs = {}, doors = {}, scaled = {}, volumes = {}, identities = {} }
end

--- Why no new app can have this name, or nil.
---@param round Round
---@param name string
---@return string?
function entries.name_problem(round, name)
  if #name > 32 or not (name:find '^[%l%d][%l%d-]*$' or domains.production_of(name)) or name == 'router' then
    return name .. ' cannot be the name of an app.'
  end
  for _, host in ipairs(round.host_list) do
    if host.facts and host.facts.sandboxes[name] then
      return ('%s is the name of other containers on %s. Set another name in stellwerk.yaml.'):format(name, host.name)
    end
  end
  return nil
end

--- After a partition, this state of the app wins over the earlier ones.
---@param round Round
---@param app AppState
function entries.revise(round, app)
  round.apps[app.name], app.revision = app, app.revision + 1
  round:stamp(app)
end

--- Which of two states of an app wins after a partition.
---@param app AppState
---@param other AppState
---@return boolean
function entries.is_later(app, other)
  if app.turn ~= other.turn then return (app.turn or 0) > (other.turn or 0) end
  return app.changed > other.changed
end

--- Keeps who did what, until the hosts have added it to their timeline. Call it after `revise`.
---@param app AppState
---@param action { action: KeptActionName, by: string?, process: string?, instances: integer?, site: string? }
function entries.keep_action(app, action)
  app.actions = app.actions or json.array {}
  table.insert(app.actions, 1, {
    revision = app.revision, at = app.changed, action = action.action, by = action.by,
    process = action.process, instances = action.instances, site = action.site,
  })
  app.actions[kept_actions + 1] = nil
end

return entries
