--- Decides which instances may sleep. Their hosts stop and start them, so that waking needs no leader.
local instances = require 'stellwerk/apps/instances'
local place = require 'stellwerk/apps/place'
local releases = require 'stellwerk/apps/releases'
local sizes = require 'stellwerk/apps/sizes'
local written = require 'stellwerk/apps/written'
local sleep = {}

--- Sets `sleep_after` of the instances that may sleep.
---@param app AppState
function sleep.allow(app)
  ---@type Release?
  local serving = releases.spec(app, app.release)
  for _, instance in pairs(app.instances) do
    local process = serving and not instance.kind and serving.processes[instance.process]
    local after = process and process.autoscale and not app.scaled[instance.process] and process.autoscale.sleepAfterMs
    -- An update has to see its new instances run. A tree would not even start one that may sleep.
    local is_proven = instance.sleep_after or instance.ready and instance.port and not releases.update(app)
    instance.sleep_after = after and is_proven and after or nil
  end
end

---@param host Host
---@return boolean
local function is_overbooked(host) return host.alive and host.has_reported and (host.free_memory < 0 or host.free_cpu < -1e-6) end

--- Others may have taken the room of an instance while it slept. It has woken there anyway, and now moves to a host
-- with room. A host gives up one instance at a time, because that may be enough.
---@param round Round
function sleep.relieve(round)
  local woken, is_relieved = {}, {}
  for _, app in pairs(round.apps) do
    for _, instance in pairs(app.instances) do
      if instance.sleep_after and not instance.asleep and is_overbooked(round:host(instance.host)) then
        is_relieved[instance.host] = is_relieved[instance.host] or instance.replace or instance.leaving
        if instance.ready and not releases.update(app) then woken[#woken + 1] = { app = app, instance = instance } end
      end
    end
  end
  for _, each in ipairs(woken) do
    ---@type AppState, InstanceState
    local app, instance = each.app, each.instance
    ---@type ReleaseProcess
    local program = instances.program(app, instance)
    local can_move = not (is_relieved[instance.host] or program.keepsFiles or written.has_data(instance))
      and not place.home(app, program) and program.update.order ~= 'stop-first'
    if can_move and place.choose(round, app, instances.room(app, instance), {}) then
      instance.replace, is_relieved[instance.host] = true, true
      local text = 'An instance of %s has woken and leaves %s, where others have taken its room'
      sizes.record(round, app, 'move', instance.process, text:format(instance.process, instance.host))
    end
  end
end

return sleep
