--- Remembers where a process has had bad instances, and keeps new ones away from such hosts.
local place = require 'stellwerk/apps/place'
local avoid = {}

local first_ms, longest_ms, memory_ms = 300000, 6 * 3600000, 3600000

--- Counts a replacement. Returns for how long the process avoids the host, or nil.
---@param round Round
---@param app AppState
---@param name string
---@param host string
---@return integer?
function avoid.count(round, app, name, host)
  app.feedback = app.feedback or {}
  local record = app.feedback[name] or { count = 0, hosts = {} }
  local count = (record.hosts[host] or { count = 0 }).count + 1
  local ms = count > 1 and math.min(longest_ms, first_ms << math.min(count - 2, 10)) or nil
  record.count, record.at, record.hosts[host] = record.count + 1, round.now, { count = count, at = round.now, avoided = ms and round.now + ms }
  app.feedback[name] = record
  return ms
end

--- Forgets a host an hour after its last replacement or avoidance.
---@param round Round
---@param app AppState
function avoid.forget(round, app)
  for name, record in pairs(app.feedback or {}) do
    for host, entry in pairs(record.hosts) do
      if round:reached((entry.avoided or entry.at) + memory_ms) then record.hosts[host] = nil end
    end
    if not next(record.hosts) or not app.processes[name] then app.feedback[name] = nil end
  end
  if app.feedback and not next(app.feedback) then app.feedback = nil end
end

---@param round Round
---@param app AppState
---@param name string
---@param host string
---@return boolean
function avoid.has(round, app, name, host)
  local record = (app.feedback or {})[name]
  local entry = record and record.hosts[host]
  return entry ~= nil and entry.avoided ~= nil and not round:reached(entry.avoided)
end

--- As `place.choose`. An avoided host is better than none.
---@param round Round
---@param app AppState
---@param name string
---@param demand Placeable
---@param siblings InstanceState[]
---@return Host?, any, boolean?, Host?
function avoid.choose(round, app, name, demand, siblings)
  local avoided = {}
  for host in pairs(((app.feedback or {})[name] or {}).hosts or {}) do avoided[host] = avoid.has(round, app, name, host) or nil end
  if next(avoided) then
    local host, reason, lacks_image, awaited = place.choose(round, app, setmetatable({ avoided = avoided }, { __index = demand }), siblings)
    if host or lacks_image then return host, reason, lacks_image, awaited end
  end
  return place.choose(round, app, demand, siblings)
end

return avoid
