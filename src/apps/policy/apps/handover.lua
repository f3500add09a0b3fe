--- Passes a volume from one process to another, for example after a rename or a rollback. The old holder stops first.
local place = require 'stellwerk/apps/place'
local sharing = require 'stellwerk/apps/sharing'
local volumes = require 'stellwerk/apps/volumes'
local handover = {}

---@class Goal
---@field name string
---@field release integer
---@field spec Release
---@field program ReleaseProcess
---@field canary? Goal
---@field count integer
---@field waits_for? string
---@field successor? string The process that has taken its volume.

---@param round Round
---@param app AppState
---@param program ReleaseProcess
---@return boolean
local function has_arrived(round, app, program)
  local home = place.home(app, program)
  return not home or round:has_image(round:host(home), app, program.image)
end

--- Whether the image of a process that shares a volume with the goal is still on its way. The goal could not start
--- before that process is replaced too.
---@param round Round
---@param app AppState
---@param goals table<string, Goal>
---@param goal Goal
---@return boolean
function handover.awaits_image(round, app, goals, goal)
  for _, other in pairs(goals) do
    if other.count > 0 and volumes.shared(goal.program, other.program)[1] and not has_arrived(round, app, other.program) then return true end
  end
  return false
end

--- The goal of another process that competes with this one for a volume. It counts only once its image has arrived,
-- because the volume would otherwise be idle during the transfer.
---@param round Round
---@param app AppState
---@param goals table<string, Goal>
---@param name string
---@param spec Release The release of the process.
---@param release? integer Only goals of this release count.
---@return Goal?
function handover.taker(round, app, goals, name, spec, release)
  for other, goal in pairs(spec.processes[name].volumes[1] and goals or {}) do
    local counts = other ~= name and goal.count > 0 and goal.release == (release or goal.release)
    if counts and sharing.compete(spec, name, goal.spec, other) and has_arrived(round, app, goal.program) then return goal end
  end
  return nil
end

--- Changes the goals of the old release that compete with those of the new one for a volume.
---@param round Round
---@param app AppState
---@param goals table<string, Goal>
---@param release integer The new release.
---@param advance fun(name: string): Goal? The goal of a process in the new release, if it may start now.
function handover.resolve(round, app, goals, release, advance)
  for name, goal in pairs(goals) do
    local taker = goal.release ~= release and goal.count > 0 and handover.taker(round, app, goals, name, goal.spec, release)
    if taker then
      goal.count, goal.successor = 0, taker.name
      goals[name] = advance(name) or goal
      -- The new goal may want the volume of a third process.
      handover.resolve(round, app, goals, release, advance)
      return
    end
  end
end

return handover
