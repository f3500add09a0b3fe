--- The number of instances that the manifest, the load and `scale` give a process, and the reasons for its changes.
local json = require 'stellwerk/json'
local sizes = {}

local kept_adjustments = 10

--- The step from one instance to none is not decided here.
---@param range Autoscale
---@return integer
function sizes.least(range) return math.max(range.min, 1) end

---@param range Autoscale
---@param count integer
---@return integer
function sizes.within(range, count) return math.max(sizes.least(range), math.min(range.max, count)) end

---@param range Autoscale
---@return boolean
function sizes.has_target(range) return (range.requests or range.cpu or range.metric) ~= nil end

--- What `scale` remembers of a range, to notice when the manifest changes it.
---@param process ReleaseProcess
---@return string?
function sizes.range_key(process) return process.autoscale and ('%d to %d'):format(process.autoscale.min, process.autoscale.max) end

--- The number of `scale`. It applies until the key `instances` changes.
---@param app AppState
---@param name string
---@param process ReleaseProcess
---@return integer?
function sizes.override(app, name, process)
  local scaled = app.scaled[name]
  return scaled and scaled.manifest == process.instances and scaled.range == sizes.range_key(process) and scaled.count or nil
end

--- The range of the process, unless `scale` overrides it.
---@param app AppState
---@param name string
---@param process ReleaseProcess
---@return Autoscale?
function sizes.range(app, name, process) return not sizes.override(app, name, process) and process.autoscale or nil end

---@param app AppState
---@param name string
---@return SizeState?
function sizes.of(app, name) return app.sizes and app.sizes[name] end

--- The number within the range. A process that gets a range begins with the number that it has.
---@param app AppState
---@param name string
---@param range Autoscale
---@return integer
function sizes.count(app, name, range)
  if not sizes.has_target(range) then return range.max end
  local size, report = sizes.of(app, name), app.processes[name]
  return sizes.within(range, size and size.count or report and report.wanted or 0)
end

--- Keeps a change for `status` and the timeline.
---@param round Round
---@param app AppState
---@param kind 'scale'|'move'|'replace'|'regression'
---@param name string
---@param text string
function sizes.record(round, app, kind, name, text)
  local kept = app.adjustments or json.array {}
  table.insert(kept, 1, { number = (kept[1] and kept[1].number or 0) + 1, at = round.now, kind = kind, process = name, text = text })
  app.adjustments, kept[kept_adjustments + 1] = kept, nil
  round:note(app, text)
end

--- Records that the process goes from one number to another.
---@param round Round
---@param app AppState
---@param name string
---@param from integer
---@param to integer
---@param cause string
function sizes.explain(round, app, name, from, to, cause)
  local size = assert(sizes.of(app, name))
  size.since = round.now
  size.reason = ('%s %s from %d to %d instance%s: %s'):format(name, to > from and 'grows' or 'shrinks', from, to, to == 1 and '' or 's', cause)
  sizes.record(round, app, 'scale', name, size.reason)
end

return sizes
