--- The key `after`: a new instance waits until the processes that it names are ready.
local releases = require 'stellwerk/apps/releases'
local after = {}

--- Whether any process of the release waits for this one.
---@param spec table
---@param name string
---@return boolean
function after.is_awaited(spec, name)
  for _, process in pairs(spec.processes) do
    for _, each in ipairs(process.after or {}) do
      if each == name then return true end
    end
  end
  return false
end

--- Sorts processes so that each follows those that it waits for. The second result is a process that waits for itself.
---@param processes table<string, table>
---@return string[] names
---@return string? cyclic
function after.order(processes)
  local names, is_done, cyclic = {}, {}, nil
  local function visit(name)
    if is_done[name] == false then cyclic = cyclic or name end
    if is_done[name] ~= nil or not processes[name] then return end
    is_done[name] = false
    for _, each in ipairs(processes[name].after or {}) do visit(each) end
    is_done[name], names[#names + 1] = true, name
  end
  for name in pairs(processes) do visit(name) end
  return names, cyclic
end

---@param app table
---@param goal Goal
---@return boolean
local function is_ready(app, goal)
  for _, instance in pairs(app.instances) do
    local serves = instance.process == goal.name and instance.ready and not (instance.failing or instance.leaving or instance.replace)
    if serves and releases.alike(releases.spec(app, instance.release), goal.spec, goal.name) then return true end
  end
  return false
end

--- The first process for which a new instance of the goal must wait. One that is scaled to 0 does not count.
---@param app table
---@param goals table<string, Goal>
---@param goal Goal
---@return string?
function after.awaited(app, goals, goal)
  local coming = (releases.update(app) or {}).release
  for _, name in ipairs(goal.program.after or {}) do
    local other = goals[name]
    if other and goal.release == coming then other = other.canary or other end
    -- The old release never waits for the new one, which may have the opposite order.
    local counts = other and other.count > 0 and (goal.release == coming or other.release ~= coming)
    if counts and not is_ready(app, other) then return name end
  end
  return nil
end

return after
