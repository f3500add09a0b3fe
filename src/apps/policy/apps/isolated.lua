--- Runs the program of a process without door and name, so that only `exec` reaches it. The release need not serve.
-- `stellwerk db upgrade` copies a database between two such runs, while nothing else can write to either.
local func = require 'stellwerk/func'
local instances = require 'stellwerk/apps/instances'
local place = require 'stellwerk/apps/place'
local transfer = require 'stellwerk/apps/transfer'
local isolated = {}

---@class IsolatedButton
---@field process? any
---@field host? any
---@field token? any
---@field idle? any

--- A program that only waits, and also ends as process 1. Nil: the run has the program of its process.
---@param button IsolatedButton
---@return string[]?
function isolated.stand_in(button) return button.idle and { 'sh', '-c', 'trap exit INT TERM QUIT; while sleep 1; do :; done' } or nil end

--- The answer to a repetition, or nil.
---@param app AppState
---@param button IsolatedButton
---@return Answer?
function isolated.earlier(app, button)
  for _, instance in pairs(app.instances) do
    if instance.of and instance.token == button.token and not instance.leaving then
      return { container = instances.container(app, instance), host = instance.host, release = instance.release, repeated = true }
    end
  end
  return nil
end

--- The host for the run, or nil and a refusal.
---@param round Round
---@param app AppState
---@param spec Release
---@param button IsolatedButton
---@return Host? host
---@return Answer? refusal
function isolated.host(round, app, spec, button)
  local process, host = spec.processes[button.process or ''], round.hosts[button.host or '']
  if not (process and host and type(button.token) == 'string' and #button.token <= 64) then
    return nil, { code = 'invalid', error = 'process, host and token must name a process of the release, a host and the request.' }
  end
  local holder = instances.holder(app, process)
  if holder then return nil, { code = 'busy', error = ('%s still has the volume.'):format(instances.name(holder)), retry = true } end
  -- It takes the place of the process, whose room is free while the app is stopped.
  local demand = func.copy(process)
  demand.memory, demand.cpu = -math.huge, 0
  local obstacle = place.obstacle(app, demand, host)
  if obstacle then return nil, { code = 'no-place', error = ('%s cannot run it: %s.'):format(host.name, obstacle) } end
  if not round:has_image(host, app, process.image) then
    return nil, { code = 'unavailable', error = ('The image has not arrived on %s.'):format(host.name), retry = true }
  end
  local refusal = transfer.refusal(app, process)
  return not refusal and host or nil, refusal
end

---@param round Round
---@param app AppState
function isolated.end_all(round, app)
  local found = func.filter(func.values(app.instances), function(instance) return instance.of ~= nil and not instance.bare end)
  for _, instance in ipairs(found) do instance.expires = round.now end
end

return isolated
