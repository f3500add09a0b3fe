--- The actions with which people start, cancel and suspend jobs, and start detached runs. Each can be repeated.
local drill = require 'stellwerk/apps/drill'
local func = require 'stellwerk/func'
local halt = require 'stellwerk/apps/halt'
local instances = require 'stellwerk/apps/instances'
local jobs = require 'stellwerk/apps/jobs'
local json = require 'stellwerk/json'
local place = require 'stellwerk/apps/place'
local plan = require 'stellwerk/apps/plan'
local releases = require 'stellwerk/apps/releases'
local runs = require 'stellwerk/apps/runs'
local sites = require 'stellwerk/apps/sites'
local transfer = require 'stellwerk/apps/transfer'
local controls = {}

--- The words are part of the schedule. A run with volumes reserves no room, so nothing else limits their number.
local most_argv_bytes, most_detached = 8192, 10

--- `JobAction` of src/apps/model/api.ts.
---@class JobButton
---@field by? any
---@field job? any
---@field run? any
---@field token? any
---@field argv? any

---@param button JobButton
---@return string
local function sender_of(button) return type(button.by) == 'string' and #button.by <= 100 and button.by or 'unknown' end

---@param app AppState
---@param button JobButton
---@return JobState?
local function job_of(app, button)
  ---@type Release?
  local spec = releases.spec(app, app.release)
  return type(button.job) == 'string' and spec and spec.jobs[button.job] and app.jobs[button.job] or nil
end

---@param app AppState
---@param button JobButton
---@return Answer
local function no_job(app, button)
  local names = next(app.jobs) and table.concat(func.keys(app.jobs), ', ') or 'none'
  local text = '%s has no job %s. It has: %s.'
  return { code = 'not-found', error = text:format(app.name, type(button.job) == 'string' and button.job or 'of this name', names) }
end

--- The answer to a request whose token is invalid or has started a run before, or nil.
---@param app AppState
---@param name string
---@param history EndedRun[]?
---@param token any
---@return Answer?
local function earlier_answer(app, name, history, token)
  if token == nil then return nil end
  if type(token) ~= 'string' or #token > 64 then return { code = 'invalid', error = 'token must be a text of at most 64 bytes.' } end
  for _, instance in pairs(app.instances) do
    if instance.process == name and instance.token == token then return { repeated = true, run = instance.index, host = instance.host } end
  end
  for _, entry in ipairs(history or {}) do
    if entry.token == token then return { repeated = true, run = entry.run, host = entry.host } end
  end
  return ((app.jobs[name] or {}).queued or {}).token == token and { repeated = true } or nil
end

---@param round Round
---@param app AppState
---@param button JobButton
---@return Answer
function controls.run(round, app, button)
  local job, name = job_of(app, button), button.job
  if not job then return no_job(app, button) end
  local answer = earlier_answer(app, name, job.history, button.token) or halt.refusal(app)
  if answer then return answer end
  local site = sites.of_jobs(app)
  if site then
    local text = 'The jobs of %s run in the site %s. Run: stellwerk jobs run %s/%s --to %s'
    return { code = 'other-site', error = text:format(app.name, site, app.name, name, site) }
  end
  if drill.is_on(round) then return { code = 'forbidden', error = 'This cluster is a drill, which runs no jobs.' } end
  local active, title = runs.active(app, name), app.name .. '/' .. name
  if active and (active.result or active.cancel) then
    return { code = 'busy', error = ('%s.%d on %s has not stopped yet.'):format(title, active.index, active.host), retry = true }
  elseif active then
    local text = '%s is already running on %s. To end that run: stellwerk jobs cancel %s.%d'
    return { code = 'busy', error = text:format(title, active.host, title, active.index) }
  end
  local program = releases.spec(app, app.release).jobs[name]
  answer = transfer.refusal(app, program)
  if answer then return answer end
  ---@type InstanceState?, table<string, string>, any
  local instance, reasons, lacks_image = jobs.start(round, app, 'job', name, app.release)
  if not instance then
    return { code = 'no-place', error = place.text(program, reasons), retry = (lacks_image or plan.awaits_report(round)) and true or nil }
  end
  instance.by, instance.token = sender_of(button), button.token
  runs.give_up(job)
  return { run = instance.index, host = instance.host }
end

--- Cancels the run with this number, and its retries. A later run of the job is left alone.
---@param _ Round
---@param app AppState
---@param button JobButton
---@return Answer
function controls.cancel(_, app, button)
  local number, job = button.run, job_of(app, button)
  if math.type(number) ~= 'integer' then return { code = 'invalid', error = 'run must be the number of a run.' } end
  for _, instance in pairs(app.instances) do
    local is_meant = instance.process == button.job and (instance.first or instance.index) <= number and number <= instance.index
    if is_meant and runs.has_history(instance) and not (instance.result or instance.cancel) then
      instance.cancel = 'was cancelled by ' .. sender_of(button)
      return { run = instance.index, host = instance.host }
    end
  end
  if not (job and job.queued and (job.queued.first or number) <= number) then return { repeated = true } end
  runs.give_up(job)
  return {}
end

--- Whoever suspends a job has seen its problems, so they end.
---@param round Round
---@param app AppState
---@param button JobButton
---@return Answer
function controls.suspend(round, app, button)
  local job = job_of(app, button)
  if not job then return no_job(app, button) end
  local was_suspended = job.suspended and true
  job.suspended = job.suspended or { by = sender_of(button), since = round.now }
  job.failures, job.failing, job.missed, job.queued = nil, nil, nil, job.queued and not job.queued.attempt and job.queued or nil
  return { repeated = was_suspended }
end

---@param _ Round
---@param app AppState
---@param button JobButton
---@return Answer
function controls.resume(_, app, button)
  local job = job_of(app, button)
  if not job then return no_job(app, button) end
  if not job.suspended then return { repeated = true } end
  job.suspended = nil
  return {}
end

--- A copy of the words, or nil if they are no program.
---@param argv any
---@return string[]?
local function words_of(argv)
  local words, bytes = json.array {}, 0
  for index, word in ipairs(type(argv) == 'table' and argv or {}) do
    if type(word) ~= 'string' or word:find '\0' then return nil end
    words[index], bytes = word, bytes + #word + 1
  end
  return (words[1] or '') ~= '' and bytes <= most_argv_bytes and words or nil
end

---@alias Run fun(round: Round, app: AppState, button: JobButton, sender: Sender): Answer

--- Makes the action `run-detached` from the handler of `run`. The container runs the program itself, and needs no lease.
---@param run Run
---@return Run
function controls.detached(run)
  return function(round, app, button, sender)
    local answer = earlier_answer(app, 'run', app.detached, button.token)
    if answer then return answer end
    local argv = words_of(button.argv)
    if not argv then
      return { code = 'invalid', error = ('The program and its arguments must be texts of at most %d KiB together.'):format(most_argv_bytes >> 10) }
    end
    if #func.filter(func.values(app.instances), function(each) return each.argv and not each.result end) >= most_detached then
      return { code = 'limit', error = ('%s already has %d detached runs. See: stellwerk jobs history %s/run'):format(app.name, most_detached, app.name) }
    end
    answer = run(round, app, button, sender)
    if answer.error then answer.retry = answer.retry or plan.awaits_report(round) or nil end
    for _, instance in pairs(answer.container and app.instances or {}) do
      if instances.container(app, instance) == answer.container then
        instance.argv, instance.by, instance.token = argv, sender_of(button), button.token
        instance.expires, instance.pending, answer.run = nil, round:mark(), instance.index
      end
    end
    return answer
  end
end

return controls
