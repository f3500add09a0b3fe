--- The key `after`: a new instance waits until the processes that it names are ready.
local releases = require 'stellwerk/apps/releases'
local after = {}

--- Whether any process of the release waits for this one.
---@param spec Release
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
---@param processes table<string, ReleaseProcess>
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

--- By release and process.
local known_ancestors = setmetatable({}, { __mode = 'k' })

--- The processes that this one waits for, directly or through others, as a set.
---@param spec Release
---@param name string
---@return table<string, true>
function after.ancestors(spec, name)
  local known = known_ancestors[spec] or {}
  known_ancestors[spec] = known
  if known[name] then return known[name] end
  local set = {}
  for _, other in ipairs(spec.processes[name].after or {}) do
    set[other] = true
    for each in pairs(after.ancestors(spec, other)) do set[each] = true end
  end
  known[name] = set
  return set
end

---@param app AppState
---@param goal Goal
---@return boolean
function after.is_ready(app, goal)
  for _, instance in pairs(app.instances) do
    local serves = instance.process == goal.name and instance.ready and not (instance.kind or instance.failing or instance.leaving or instance.replace)
    if serves and releases.alike(releases.spec(app, instance.release), goal.spec, goal.name) then return true end
  end
  return false
end

--- The key `after` of the goal. A one-off stands for the processes that it waits for.
---@param goal Goal
---@return string[]
local function direct(goal)
  local names, is_seen = {}, {}
  local function add(process)
    for _, name in ipairs(process.after or {}) do
      local other = not is_seen[name] and goal.spec.processes[name]
      is_seen[name] = true
      if other and other.once then add(other) elseif other then names[#names + 1] = name end
    end
  end
  add(goal.program)
  return names
end

--- The first process for which a new instance of the goal must wait. One that is scaled to 0 does not count.
---@param app AppState
---@param goals table<string, Goal>
---@param goal Goal
---@return string?
function after.awaited(app, goals, goal)
  local coming = (releases.update(app) or {}).release
  for _, name in ipairs(direct(goal)) do
    local other = goals[name]
    if other and goal.release == coming then other = other.canary or other end
    -- The old release never waits for the new one, which may have the opposite order.
    local counts = other and other.count > 0 and (goal.release == coming or other.release ~= coming)
    if counts and not after.is_ready(app, other) then return name end
  end
  return nil
end

return after
