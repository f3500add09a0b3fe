--- Replaces an instance whose requests fail or are slow far beyond those of its siblings.
local avoid = require 'stellwerk/apps/avoid'
local instances = require 'stellwerk/apps/instances'
local releases = require 'stellwerk/apps/releases'
local sizes = require 'stellwerk/apps/sizes'
local written = require 'stellwerk/apps/written'
local feedback = {}

local least_failed, least_share, share_factor, least_deviations = 10, 0.25, 4, 5
local least_requests, least_gap_ms, time_factor = 20, 250, 5
--- A new instance may be slow while it fills its caches.
local warm_up_ms = 60000
local first_pause_ms, longest_pause_ms = 10000, 600000

---@class Answers
---@field instance InstanceState
---@field requests integer
---@field failed integer
---@field ms number The mean of the routers' medians.

--- The sums of all routers. Empty unless the process is complete, so that only one instance is missing at a time.
---@param round Round
---@param app AppState
---@param name string
---@return Answers[]
local function answers_of(round, app, name)
  ---@type ComparisonFacts[]
  local reports = {}
  for _, host in ipairs(round.host_list) do reports[#reports + 1] = ((host.facts or {}).comparisons or {})[app.name .. '/' .. name] end
  local all = {}
  for key, instance in pairs(reports[1] and app.instances or {}) do
    if instance.process == name and not instance.kind then
      if not instance.ready or instance.leaving or instance.failing or instance.replace then return {} end
      local sum = { instance = instance, requests = 0, failed = 0, ms = 0 }
      for _, report in ipairs(reports) do
        -- An earlier instance may have had the same name.
        local own = report.since > instance.since and report.instances[key] or { requests = 0, failed = 0, median_ms = 0 }
        sum.requests, sum.failed, sum.ms = sum.requests + own.requests, sum.failed + own.failed, sum.ms + own.requests * own.median_ms
      end
      sum.ms, all[#all + 1] = sum.ms / math.max(1, sum.requests), sum
    end
  end
  return all
end

--- The sums of the siblings that do better. Nil unless they are at least half of all siblings.
---@param all Answers[]
---@param is_better fun(other: Answers): boolean
---@return { requests: integer, failed: integer, ms: number }?
local function better_ones(all, is_better)
  local sum, count = { requests = 0, failed = 0, ms = 0 }, 0
  for _, other in ipairs(all) do
    if other.requests > 0 and is_better(other) then
      count, sum.requests, sum.failed, sum.ms = count + 1, sum.requests + other.requests, sum.failed + other.failed, math.max(sum.ms, other.ms)
    end
  end
  return 2 * count >= #all - 1 and sum.requests >= least_requests and sum or nil
end

---@param own Answers
---@param all Answers[]
---@return string?
local function failures_text(own, all)
  local share = own.failed / math.max(1, own.requests)
  local others = own.failed >= least_failed and share >= least_share
    and better_ones(all, function(other) return other.failed / other.requests < share / 2 end)
  if not others then return nil end
  local usual, pooled = others.failed / others.requests, (own.failed + others.failed) / (own.requests + others.requests)
  local deviation = math.sqrt(pooled * (1 - pooled) * (1 / own.requests + 1 / others.requests))
  if share < share_factor * usual or share - usual < least_deviations * deviation then return nil end
  return ('%.0f %% of its requests fail, and %.0f %% of those of its siblings'):format(100 * share, 100 * usual)
end

---@param round Round
---@param own Answers
---@param all Answers[]
---@return string?
local function slowness_text(round, own, all)
  -- A sibling that fails at once is not a model.
  local others = own.requests >= least_requests and better_ones(all, function(other)
    return own.ms >= math.max(time_factor * other.ms, other.ms + least_gap_ms) and other.failed < least_share * other.requests
  end)
  if not others or not round:reached(own.instance.since + warm_up_ms) then return nil end
  return ('its requests take %.0f ms, and those of its siblings %.0f ms'):format(own.ms, others.ms)
end

---@param round Round
---@param app AppState
---@param name string
local function judge(round, app, name)
  local all, record = answers_of(round, app, name), (app.feedback or {})[name]
  for _, own in ipairs(all) do
    local instance, cause = own.instance, failures_text(own, all) or slowness_text(round, own, all)
    -- No other instance has its data.
    if cause and not written.has_data(instance) then
      if record and not round:reached(record.at + math.min(longest_pause_ms, first_pause_ms << math.min(record.count - 1, 10))) then return end
      local ms = avoid.count(round, app, name, instance.host)
      local text = ('%s.%d on %s is replaced: %s'):format(name, instance.index, instance.host, cause)
      sizes.record(round, app, 'replace', name, ms and ('%s. %s avoids this host for %d min'):format(text, name, ms // 60000) or text)
      instances.retire(round, app, instance)
      return
    end
  end
end

--- It must run before instances are replaced.
---@param round Round
---@param app AppState
function feedback.step(round, app)
  avoid.forget(round, app)
  if releases.update(app) then return end
  for name, report in pairs(app.processes) do
    if report.wanted > 1 and not report.busy and not report.unplaced then judge(round, app, name) end
  end
end

return feedback
