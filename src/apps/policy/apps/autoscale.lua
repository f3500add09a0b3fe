--- Lets the number of instances follow the load. The hosts keep its past (src/apps/host/load), so a steady load changes
-- nothing in the schedule, and a new leader decides as the last one would have.
local constants = require 'stellwerk/apps/constants'
local func = require 'stellwerk/func'
local releases = require 'stellwerk/apps/releases'
local sizes = require 'stellwerk/apps/sizes'
local time = require 'stellwerk/apps/time'
local written = require 'stellwerk/apps/written'
local autoscale = {}

--- The mean may exceed the target by this factor. The load of the last seconds must exceed it by `surge`, and a rate
-- of requests also by more than chance explains.
local tolerance, surge, deviations, now_ms = 1.1, constants.load_surge, constants.load_deviations, constants.load_now_ms
--- A process shrinks only to a number that was enough for this long.
local calm_ms = constants.load_calm_ms
--- Each host has its peak at another moment, so their sum is too high by about this factor.
local slack = constants.load_slack
--- It loses at most half of its instances in this time.
local shrink_ms = 30000
--- With `step`, a process grows exactly at its target. So it shrinks only clearly below it.
local step_margin = 0.95
--- After an update, the hosts need this long to report the load.
local first_report_ms = 15000

--- The load of one kind on all hosts.
---@class Demand
---@field kind 'requests' | 'cpu' | 'metric'
---@field target number
---@field now number
---@field mean number
---@field peak number? Nil: some of the last minutes are unknown.
---@field missing string? Why the figures are too low.
---@field sleeper string? The process that offers the metric, while it sleeps. Its metric then counts as 0.

---@param value number
---@return string
local function figure(value) return value >= 100 and ('%.0f'):format(value) or ('%.3g'):format(value) end

---@param range Autoscale
---@param demand Demand
---@param value number
---@return string
local function load_text(range, demand, value)
  local amount = demand.kind == 'metric' and range.metric.name .. ' ' .. figure(value)
    or figure(value) .. (demand.kind == 'cpu' and ' cores' or ' requests/s')
  local remark = demand.sleeper and ('; %s sleeps, so its metric counts as 0'):format(demand.sleeper) or ''
  return ('%s, with a target of %s for each%s'):format(amount, figure(demand.target), remark)
end

--- The hosts with a ready instance of the process, as a set, and whether all of these instances sleep.
---@param app AppState
---@param name string
---@return table<string, true>
---@return boolean
local function hosts_of(app, name)
  local found, is_awake = {}, false
  for _, instance in pairs(app.instances) do
    if instance.process == name and instance.ready then found[instance.host], is_awake = true, is_awake or not instance.asleep end
  end
  return found, next(found) ~= nil and not is_awake
end

---@param round Round
---@param app AppState
---@param name string
---@param range Autoscale
---@param kind 'requests' | 'cpu' | 'metric'
---@return Demand
local function demand_of(round, app, name, range, kind)
  local demand = { kind = kind, target = kind == 'metric' and range.metric.target or range[kind], now = 0, mean = 0, peak = 0 }
  local source = kind == 'metric' and range.metric.process or name
  local running, is_asleep = hosts_of(app, source)
  demand.sleeper = is_asleep and source ~= name and source or nil
  ---@type Load[], boolean?, string?
  local loads, adds, silent = {}, kind ~= 'metric', nil
  for host_name, known in pairs(round.state.hosts) do
    local host = round.hosts[host_name]
    local reported = ((host.facts or {}).load or {})[app.name .. '/' .. name] or {}
    ---@type Load?
    local load = reported[kind]
    loads[#loads + 1], adds = load, adds or reported.adds
    local has_share = host.alive and (kind == 'requests' and known.router or kind ~= 'requests' and running[host_name])
    -- A new leader has no reports at first, which is no news for people.
    if has_share and host.has_reported and (not load or load.partial) then silent = silent or host_name end
    if has_share and not (load and load.peak) then demand.peak = nil end
  end
  local function joined(all, value) return adds and all + value or math.max(all, value) end
  for _, load in ipairs(loads) do
    demand.now, demand.mean = joined(demand.now, load.now), joined(demand.mean, load.mean)
    demand.peak = demand.peak and joined(demand.peak, load.peak or load.mean)
  end
  local subject = kind == 'metric' and 'the metric ' .. range.metric.name or kind == 'cpu' and 'its use of CPU' or 'its rate of requests'
  if silent then
    demand.missing = ('%s is missing from %s'):format(subject, silent)
  elseif not next(running) then
    demand.missing = ('%s is unknown, because no instance of %s is ready'):format(subject, source)
  end
  if #loads == 0 then demand.peak = nil end
  return demand
end

--- The lowest allowed number that takes the load.
---@param range Autoscale
---@param instances number The load divided by its target.
---@return integer
local function enough(range, instances)
  local least, step = sizes.least(range), range.step or 1
  -- Quotients such as 10000/min by 1000/min are not exact.
  return sizes.within(range, least + math.ceil((math.min(instances, range.max) - least) / step - 1e-6) * step)
end

--- The load that makes the process grow, or nil.
---@param range Autoscale
---@param demand Demand
---@param count integer
---@return number?
local function excess(range, demand, count)
  local capacity = count * demand.target
  local chance = demand.kind == 'requests' and deviations * math.sqrt(demand.now * 1000 / now_ms) or 0
  if math.min(demand.now / surge, demand.now - chance) > capacity then return math.max(demand.now, demand.mean) end
  return demand.mean > capacity * (range.step and 1 or tolerance) and demand.mean or nil
end

--- Whether a host was lost so recently that its share of the load is not known.
---@param round Round
---@return boolean
local function has_lost_host(round)
  for name, presence in pairs((round.state.balance or {}).hosts or {}) do
    if presence.away and not round:host(name).alive and not round:reached(presence.away + time.scaled(round, calm_ms)) then return true end
  end
  return false
end

--- The higher number that the load needs and the cause, or nil. Figures that are too low still prove the need.
---@param range Autoscale
---@param size SizeState
---@param demands Demand[]
---@return integer?, string?
local function grown(range, size, demands)
  local count, cause = size.count, nil
  for _, demand in ipairs(demands) do
    local load = excess(range, demand, size.count)
    local needed = load and enough(range, load / demand.target) or 0
    if load and needed > count then count, cause = needed, load_text(range, demand, load) end
  end
  return cause and count, cause
end

--- The lower number that is enough and the cause, or nil.
---@param round Round
---@param range Autoscale
---@param size SizeState
---@param demands Demand[]
---@return integer?, string?
local function shrunk(round, range, size, demands)
  local count, cause = 0, nil
  for _, demand in ipairs(demands) do
    if demand.missing or not demand.peak then return nil end
    local needed = enough(range, demand.peak / demand.target / (range.step and step_margin or slack))
    if needed > count then count, cause = needed, load_text(range, demand, demand.peak) end
  end
  if count >= size.count or has_lost_host(round) then return nil end
  if not round:reached(math.max(size.grown + time.scaled(round, calm_ms), size.since + time.scaled(round, shrink_ms))) then return nil end
  local half = enough(range, size.count / 2)
  return half < size.count and math.max(count, half) or count, ('for %d min at most %s'):format(calm_ms // 60000, cause)
end

---@param round Round
---@param app AppState
---@param name string
---@param range Autoscale
---@param size SizeState
local function follow_load(round, app, name, range, size)
  ---@type Demand[]
  local demands = {}
  for _, kind in ipairs { 'requests', 'cpu', 'metric' } do
    demands[#demands + 1] = range[kind] and demand_of(round, app, name, range, kind) or nil
  end
  for _, demand in ipairs(demands) do
    if demand.missing and round:reached((app.since or 0) + first_report_ms) then size.held = demand.missing end
  end
  local count, cause = grown(range, size, demands)
  if not count then count, cause = shrunk(round, range, size, demands) end
  if count and count < size.count then count = math.min(size.count, math.max(count, written.count_with_data(app, name))) end
  if not count or not cause or count == size.count then return end
  if count > size.count then size.grown = round.now end
  -- The instances that it lacks for want of room do not stop.
  if count < (size.limit or math.huge) or count > size.count then
    sizes.explain(round, app, name, math.min(size.count, size.limit or size.count), count, cause)
  end
  size.count = count
end

--- Sets `app.sizes` for the processes of the serving release and of the coming one.
---@param round Round
---@param app AppState
function autoscale.step(round, app)
  ---@type UpdateState?, table<string, SizeState>
  local update, found = releases.update(app), {}
  ---@type table<string, ReleaseProcess>
  local serving = (releases.spec(app, app.release) or {}).processes or {}
  for _, processes in ipairs { serving, update and releases.spec(app, update.release).processes or {} } do
    for name, process in pairs(processes) do
      if process.autoscale and not found[name] then
        found[name] = sizes.of(app, name) or { count = sizes.count(app, name, process.autoscale), since = round.now, grown = round.now }
      end
    end
  end
  app.sizes = next(found) and found or nil
  for _, name in ipairs(update and {} or func.keys(app.scaled)) do
    if serving[name] and not sizes.override(app, name, serving[name]) then app.scaled[name] = nil end
  end
  for name, size in pairs(found) do
    size.held = nil
    if not update then
      ---@type Autoscale, integer?
      local range, override = serving[name].autoscale, sizes.override(app, name, serving[name])
      size.count = override and sizes.within(range, override) or sizes.count(app, name, range)
      if override then size.reason = nil end
      if not override and sizes.has_target(range) then follow_load(round, app, name, range, size) end
    end
  end
end

return autoscale
