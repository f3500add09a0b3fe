--- Passes a volume from one process to another, for example after a rename or a rollback. The old holder stops first.
local place = require 'stellwerk/apps/place'
local volumes = require 'stellwerk/apps/volumes'
local handover = {}

---@class Goal
---@field name string
---@field release integer
---@field program table
---@field count integer
---@field successor? string The process that has taken its volume.

--- The goal of another process that wants a volume of this program. It counts only once its image has arrived,
-- because the volume would otherwise be idle during the transfer.
---@param round table
---@param app table
---@param goals table<string, Goal>
---@param name string
---@param program table
---@param release? integer Only goals of this release count.
---@return Goal?
function handover.taker(round, app, goals, name, program, release)
  for other, goal in pairs(program.volumes[1] and goals or {}) do
    if other ~= name and goal.count > 0 and goal.release == (release or goal.release) and volumes.shared(program, goal.program)[1] then
      local home = place.home(app, goal.program)
      if not home or round:has_image(round:host(home), app, goal.program.image) then return goal end
    end
  end
  return nil
end

--- Changes the goals of the old release that compete with those of the new one for a volume.
---@param round table
---@param app table
---@param goals table<string, Goal>
---@param release integer The new release.
---@param advance fun(name: string): Goal? The goal of a process in the new release, if it may start now.
function handover.resolve(round, app, goals, release, advance)
  for name, goal in pairs(goals) do
    local taker = goal.release ~= release and goal.count > 0 and handover.taker(round, app, goals, name, goal.program, release)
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
