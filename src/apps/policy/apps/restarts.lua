--- Restarts instances with `keep-files` in place, because a successor would not have their written files.
local instances = require 'stellwerk/apps/instances'
local preceding = require 'stellwerk/apps/preceding'
local releases = require 'stellwerk/apps/releases'
local written = require 'stellwerk/apps/written'
local restarts = {}

--- An instance that an update has kept follows the serving release.
---@param app AppState
---@param instance InstanceState
---@return boolean
local function wants_files(app, instance)
  local own, serving = releases.spec(app, instance.release), releases.spec(app, app.release)
  local is_earlier = serving and instance.release < app.release and releases.alike(own, serving, instance.process)
  return written.is_kept_by((is_earlier and serving or own).processes[instance.process])
end

--- Whether the instance may stop now: others of its process serve meanwhile, and those that it depends on came first.
---@param app AppState
---@param instance InstanceState
---@return boolean
local function is_its_turn(app, instance)
  -- An update would take the pause for a failure of its release.
  if instance.ready and releases.update(app) then return false end
  local awaited = {}
  for _, name in ipairs(instances.program(app, instance).after or {}) do awaited[name] = true end
  for _, other in pairs(app.instances) do
    local files = other ~= instance and not (other.leaving or other.lost or other.finished) and other.files or nil
    if files and awaited[other.process] and (files.due or files.run > 0 and not other.ready or files.leaving) then return false end
    if files and other.process == instance.process and instance.ready and not other.ready then return false end
  end
  return true
end

--- The instance leaves the doors of all hosts before its host stops it.
---@param round Round
---@param app AppState
---@param instance InstanceState
---@param files KeptFiles
local function advance(round, app, instance, files)
  -- An unready instance on a host that takes no commands would be replaced.
  local can_restart = (round:host(instance.host).facts or {}).instances ~= nil
  if instance.finished then
    -- It has no container that could start again.
    instance.replace, files.due, files.leaving = instance.replace or (files.due or files.leaving) and true, nil, nil
  elseif files.due and can_restart and is_its_turn(app, instance) then
    files.due, files.leaving, instance.ready = nil, round:mark(), nil
    round:note(app, ('%s restarts on %s'):format(instances.name(instance), instance.host))
  elseif files.leaving and instances.is_applied(round, files.leaving) then
    files.leaving, files.run, instance.since = nil, files.run + 1, round.now
  end
end

--- Whether the action `restart` applies to the instance. Clients would fail meanwhile, so a database must be named.
---@param app AppState
---@param button { process: any, host: any }
---@param instance InstanceState
---@return boolean
local function is_meant(app, button, instance)
  if instance.kind or instance.host ~= (button.host or instance.host) then return false end
  if button.process then return instance.process == button.process end
  return (instances.program(app, instance).database or { engine = 'none' }).engine == 'none'
end

---@param app AppState
---@param button { process: any, host: any, fresh: any }
---@return Answer
function restarts.ask(app, button)
  local refusal = button.fresh and written.refusal(app, button, function(instance) return is_meant(app, button, instance) end)
  if refusal then return refusal end
  for _, instance in pairs(app.instances) do
    if is_meant(app, button, instance) then
      if instance.files and not (button.fresh or written.is_blank(app, instance)) then instance.files.due = true else instance.replace = true end
    end
  end
  return {}
end

--- Call it after the instances of the round have started, so that their first run keeps its files.
---@param round Round
---@param app AppState
function restarts.step(round, app)
  for _, instance in pairs(app.instances) do
    if not instance.kind and not instance.leaving then
      if not instance.files and wants_files(app, instance) and preceding.may_keep_files(round, app, instance) then
        instance.files = { id = ('%.0f'):format(round.now), run = 0 }
      end
      if instance.files and instance.was_ready then instance.files.from = nil end
      if instance.files and not instance.lost then advance(round, app, instance, instance.files) end
    end
  end
end

return restarts
