--- The end of a run of a job, or of a detached run: its outcome, its place in the history, and its retry.
local instances = require 'stellwerk/apps/instances'
local json = require 'stellwerk/json'
local time = require 'stellwerk/apps/time'
local runs = {}

--- The history is part of the schedule, which has a size limit.
local kept_of_job, kept_detached, kept_word_bytes = 10, 20, 100
local first_pause_ms, longest_pause_ms = 10000, 600000

local is_failure = { failed = true, timeout = true, unknown = true }

---@param instance InstanceState
---@return boolean
function runs.has_history(instance) return instance.kind == 'job' or instance.argv ~= nil end

--- The run that the next one of the job must wait for, or nil.
---@param app AppState
---@param name string
---@return InstanceState?
function runs.active(app, name)
  for _, instance in pairs(app.instances) do
    local may_run = not instance.result or instance.interrupted and not instance.lost
    if instance.kind and instance.process == name and may_run then return instance end
  end
  return nil
end

--- Adds the newest entry. The last failure stays beyond the limit, because its problem may outlast many other entries.
---@param history EndedRun[]?
---@param entry EndedRun
---@param limit integer
---@return EndedRun[]
local function with_entry(history, entry, limit)
  local kept, has_failure = json.array { entry }, is_failure[entry.outcome]
  for _, each in ipairs(history or {}) do
    if #kept < limit or is_failure[each.outcome] and not has_failure then kept[#kept + 1] = each end
    has_failure = has_failure or is_failure[each.outcome]
  end
  return kept
end

---@param argv string[]
---@return string[]
local function first_words(argv)
  local words, bytes = json.array {}, 0
  for _, word in ipairs(argv) do
    bytes = bytes + #word + 1
    words[#words + 1] = bytes <= kept_word_bytes and word or '...'
    if bytes > kept_word_bytes then break end
  end
  return words
end

---@param instance InstanceState
---@param at number
---@param attempt number?
---@return QueuedRun
local function successor(instance, at, attempt)
  return { at = at, attempt = attempt, first = instance.first or instance.index, by = instance.by, token = instance.token }
end

--- Counts the last run as a failure.
---@param job JobState
local function add_failure(job)
  if not (job.failures and job.failing) then job.failing = job.last and job.last['end'] end
  job.failures = (job.failures or 0) + 1
end

---@param round Round
---@param app AppState
---@param job JobState
---@param instance InstanceState
---@param outcome RunOutcome
local function count(round, app, job, instance, outcome)
  ---@type ReleaseJob, number
  local program, attempt = instances.program(app, instance), instance.attempt or 1
  if outcome == 'done' then
    job.failures, job.failing = nil, nil
    if job.missed and instance.since > job.missed.noticed then job.missed = nil end
  elseif (outcome == 'failed' or outcome == 'timeout') and attempt <= (program.retries or 0) then
    -- A run with an unknown outcome gets no retry: it may still be running.
    local pause_ms = math.min(first_pause_ms << (attempt - 1), longest_pause_ms)
    job.queued = successor(instance, round.now + time.scaled(round, pause_ms), attempt + 1)
  elseif outcome ~= 'cancelled' or attempt > 1 then
    add_failure(job)
  end
end

---@param round Round
---@param app AppState
---@param instance InstanceState
---@param outcome RunOutcome
---@param text string
---@param cause Cause?
local function finish(round, app, instance, outcome, text, cause)
  instance.result, instance.cancel, instance.overdue = { ok = outcome == 'done', text = text, cause = cause }, nil, nil
  instance.interrupted = not (instances.facts(round, app, instance) or {}).result or nil
  ---@type EndedRun
  local entry = { run = instance.index, release = instance.release, host = instance.host, start = instance.began or instance.since,
    ['end'] = round.now, outcome = outcome, text = text, cause = cause, attempt = instance.attempt, by = instance.by, token = instance.token }
  local job = app.jobs[instance.process]
  if instance.argv then
    entry.argv = first_words(instance.argv)
    app.detached = with_entry(app.detached, entry, kept_detached)
  elseif job then
    job.history = with_entry(job.history, entry, kept_of_job)
    job.last = { start = entry.start, ['end'] = round.now, ok = outcome == 'done', text = text, cause = cause }
    count(round, app, job, instance, outcome)
  end
end

---@param ms number
---@return string
local function duration_text(ms)
  if ms % 3600000 == 0 then return ('%g h'):format(ms / 3600000) end
  return ms % 60000 == 0 and ('%g min'):format(ms / 60000) or ('%g s'):format(ms / 1000)
end

--- Gives the run its result if it has ended, is cancelled or has exceeded its time.
---@param round Round
---@param app AppState
---@param instance InstanceState
---@param result InstanceState.result? That of its program, or of the loss of its host or volume.
function runs.follow(round, app, instance, result)
  if not (instance.pending or instance.held) then instance.began = instance.began or round.now end
  ---@type ReleaseJob, AppFacts?
  local program, facts = instances.program(app, instance), round:host(instance.host).facts
  local has_ended = (instances.facts(round, app, instance) or {}).result
  if instance.cancel and not has_ended then
    finish(round, app, instance, 'cancelled', instance.cancel, { code = 'cancelled' })
  elseif result then
    finish(round, app, instance, result.ok and 'done' or instance.lost and 'unknown' or 'failed', result.text, result.cause)
  elseif program.timeoutMs and instance.began and round:reached(instance.began + program.timeoutMs) then
    -- An earlier report would blame a run that has ended in time, and a retry would repeat its work.
    instance.overdue = instance.overdue or round:mark()
    if not (facts and facts.instances and facts.applied.roles >= instance.overdue.serial) then return end
    finish(round, app, instance, 'timeout', ('was stopped after %s (limit: timeout)'):format(duration_text(program.timeoutMs)), { code = 'stopped' })
  end
end

--- Records a run that another step has retired.
---@param round Round
---@param app AppState
---@param instance InstanceState
function runs.abort(round, app, instance)
  finish(round, app, instance, instance.lost and 'unknown' or 'failed', 'was stopped together with its release', { code = 'stopped' })
end

--- The host of the run was lost before it could start it. A job tries again on another host.
---@param round Round
---@param app AppState
---@param instance InstanceState
function runs.withdraw(round, app, instance)
  local job = app.jobs[instance.process]
  if instance.cancel then
    finish(round, app, instance, 'cancelled', instance.cancel, { code = 'cancelled' })
  elseif not job then
    finish(round, app, instance, 'failed', 'has not started, because its host was lost', { code = 'host-lost' })
  elseif instance.by or instance.attempt then
    job.queued = successor(instance, round.now, instance.attempt)
  else
    job.timer.next = instance.since
  end
end

--- Drops the queued run. If that was a retry, the failure before it now counts.
---@param job JobState
function runs.give_up(job)
  if job.queued and job.queued.attempt then add_failure(job) end
  job.queued = nil
end

--- Records a start that was dropped. Those in a row share one entry, so that they do not displace the runs.
---@param round Round
---@param job JobState
---@param at number
---@param reason string
function runs.miss(round, job, at, reason)
  job.missed = { at = at, noticed = round.now, reason = reason }
  local newest = (job.history or {})[1]
  if newest and newest.outcome == 'missed' then
    newest['end'] = at
  else
    local entry = { start = at, ['end'] = at, outcome = 'missed', text = 'was missed, because ' .. reason, cause = { code = 'missed' } }
    job.history = with_entry(job.history, entry, kept_of_job)
  end
end

return runs
