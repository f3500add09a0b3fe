--- Decides how many instances of which release each process should have now.
local handover = require 'stellwerk/apps/handover'
local releases = require 'stellwerk/apps/releases'
local wanted = {}

function wanted.is_routed(spec, name)
  for _, route in ipairs(spec.routes) do
    if route.process == name then return true end
  end
  return false
end

function wanted.stops_first(process) return #process.volumes > 0 or process.update.order == 'stop-first' end

--- `scale` applies until the number in the manifest changes.
function wanted.count(round, app, spec, name)
  local process, scaled = spec.processes[name], app.scaled[name]
  local count = scaled and scaled.manifest == process.instances and scaled.count or process.instances
  count = count or (round.host_count > 1 and wanted.is_routed(spec, name) and 2 or 1)
  return #process.volumes > 0 and math.min(count, 1) or count
end

local function goal(round, app, number, name)
  local spec = releases.spec(app, number)
  return { name = name, release = number, spec = spec, program = spec.processes[name], count = wanted.count(round, app, spec, name) }
end

--- Whether the goal neither runs nor can start, as after the loss of all hosts.
local function is_void(round, app, old)
  for _, instance in pairs(app.instances) do
    if instance.process == old.name and instance.ready and releases.alike(releases.spec(app, instance.release), old.spec, old.name) then return false end
  end
  for _, host in ipairs(round.host_list) do
    if round:has_image(host, app, old.program.image) then return false end
  end
  return true
end

--- By process: `{ name, release, spec, program, count, [canary] }`. `canary` is a goal of one additional instance.
function wanted.goals(round, app)
  local goals, update = {}, releases.update(app)
  for name in pairs(app.release and releases.spec(app, app.release).processes or {}) do
    goals[name] = goal(round, app, app.release, name)
  end
  if not update or update.phase == 'back' or update.phase == 'serve' then return goals end
  local spec = releases.spec(app, update.release)
  for name, process in pairs(spec.processes) do
    local old, new = goals[name], goal(round, app, update.release, name)
    if old and is_void(round, app, old) then old = nil end
    if update.phase == 'backing' or update.phase == 'prepare' then
      -- Migrations need their database.
      local is_backing = process.image ~= spec.image or #process.volumes > 0 and not wanted.is_routed(spec, name)
      goals[name] = old or is_backing and new or nil
    elseif update.phase == 'rest' or not old then
      goals[name] = new
    elseif wanted.stops_first(process) or wanted.stops_first(old.program) then
      -- A release that does not even start must not interrupt the database.
      old.is_deferred = not releases.alike(old.spec, spec, name)
      goals[name] = update.phase == 'first' and old or new
    elseif new.count > 0 and not releases.alike(old.spec, spec, name) then
      old.canary, new.count = new, 1
    end
  end
  local is_prepared = update.phase ~= 'backing' and update.phase ~= 'prepare'
  handover.resolve(round, app, goals, update.release, function(name)
    return is_prepared and spec.processes[name] and goal(round, app, update.release, name)
  end)
  return goals
end

return wanted
