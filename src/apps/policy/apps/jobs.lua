--- Runs programs once: scheduled jobs, `prepare`, one-offs, and the containers of `stellwerk run`.
local cron = require 'stellwerk/cron'
local drill = require 'stellwerk/apps/drill'
local func = require 'stellwerk/func'
local instances = require 'stellwerk/apps/instances'
local place = require 'stellwerk/apps/place'
local priority = require 'stellwerk/apps/priority'
local releases = require 'stellwerk/apps/releases'
local runs = require 'stellwerk/apps/runs'
local sharing = require 'stellwerk/apps/sharing'
local transfer = require 'stellwerk/apps/transfer'
local jobs = {}

--- A program on a lost host may still run, so the next start waits this long for the host.
local lost_ms = 60000

--- Returns the new instance, or nil and the results of place.choose and place.codes. A job stays `pending` until all hosts know it.
-- Otherwise the leader could start it and fail, and the next leader would start it again.
function jobs.start(round, app, kind, name, release, bare_of)
  local instance = { kind = kind, process = name, release = release, of = bare_of, bare = bare_of and true }
  local program, room = func.copy(instances.program(app, instance)), instances.room(app, instance)
  program.memory, program.cpu = room.memory, room.cpu
  local demand = sharing.demand(app, releases.spec(app, release), program)
  local host, reason, lacks_image = place.choose(round, app, demand, { { host = round.input.current_host } })
  if not host and not lacks_image then
    -- Callers wait for room that is coming as they wait for an image.
    lacks_image = priority.make_room(round, priority.claim_of_job(app, name, releases.spec(app, release), demand), {}, 1) and 'room' or nil
  end
  if not host then return nil, reason, lacks_image, place.codes(round, app, demand, reason) end
  instance.reason, instance.pending = reason, kind ~= 'run' and round:mark() or nil
  instance.on_leader = host.name == round.input.current_host or nil
  return instances.start(round, app, host, instance)
end

function jobs.running(app, name)
  for _, instance in pairs(app.instances) do
    if instance.kind and instance.process == name and not instance.result then return instance end
  end
  return nil
end

--- Why the run cannot keep its volume.
---@param app AppState
---@param instance InstanceState
---@return string
local function volume_text(app, instance)
  local program = instances.program(app, instance)
  local home = place.home(app, program)
  if home and home ~= instance.host then return 'its volume has moved to ' .. home end
  if place.lost_volume(app, program) then return 'its volume is lost' end
  local moving = transfer.closed_volume(app, program)
  return moving and 'its volume was being moved to ' .. app.identities[moving].moving.to or 'its volume was being replaced'
end

local function result_of(round, app, instance)
  local facts = instances.facts(round, app, instance) or {}
  if not facts.result and instances.loses_volume(app, instance) then
    return { ok = false, text = ('%s, because %s'):format(instance.held and 'has not started' or 'was stopped', volume_text(app, instance)),
      cause = { code = instance.held and 'no-volume' or 'stopped' } }
  end
  if instance.lost then
    local reason = round:host(instance.host).silent and 'the agent of its host was down' or 'its host was lost'
    local text = (instance.was_ready and 'has no result' or 'has no result and may not have started') .. ', because ' .. reason
    return round:reached(instance.lost + lost_ms) and { ok = false, text = text, cause = { code = instance.was_ready and 'host-lost' or 'start-unknown' } } or nil
  end
  if round:host(instance.host).stopped then return { ok = false, text = 'was stopped by a drain', cause = { code = 'stopped' } } end
  if facts.fatal then return { ok = false, text = facts.detail, cause = facts.cause } end
  if instance.shut_down and facts.result and not facts.result.ok then return { ok = false, text = facts.result.text .. ' during a shutdown of its host', cause = facts.end_cause } end
  return facts.result and { ok = facts.result.ok, text = facts.result.text, cause = facts.end_cause }
end

--- The result of a one-off that has exceeded its time. The limit also applies after its update has been superseded.
local function overdue(round, app, instance)
  local limit_ms = instance.kind == 'once' and not instance.pending and instances.program(app, instance).update.readyWithinMs
  return limit_ms and round:reached(instance.since + limit_ms) and { ok = false, text = ('has not ended within %g s (limit: update.ready-within)'):format(limit_ms / 1000),
    cause = { code = 'overdue' } } or nil
end

--- Whether a one-off has not started, and its update has failed or has been superseded.
local function is_abandoned(app, instance)
  if instance.kind ~= 'once' or not (instance.pending or instance.held) then return false end
  local update = releases.update(app)
  local run = update and not update.failure and (update.once or {})[instance.process]
  return not run or run.job ~= instances.name(instance)
end

local function follow(round, app, instance)
  if instance.kind == 'job' and drill.is_on(round) then return instances.retire(round, app, instance) end
  if instance.pending and instance.lost and not instance.on_leader then
    -- It has not started, so another host takes it.
    app.instances[instances.name(instance)] = nil
    if runs.has_history(instance) then runs.withdraw(round, app, instance) end
    return
  end
  if is_abandoned(app, instance) then return instances.retire(round, app, instance) end
  if instance.pending and instances.is_applied(round, instance.pending) then
    instance.pending = nil
    if instance.kind == 'once' then instance.since = round.now end
  end
  -- The result may arrive only after the next boot.
  if (round:host(instance.host).facts or {}).shutting_down and instance.began then instance.shut_down = true end
  local result = result_of(round, app, instance) or overdue(round, app, instance)
  if result and not result.ok then result.cause = result.cause or { code = 'other' } end
  if runs.has_history(instance) then runs.follow(round, app, instance, result) else instance.result = result end
  local is_distrusted = (releases.find(app, instance.release) or {}).distrusted
  if instance.result or app.removing or is_distrusted or instance.expires and round:reached(instance.expires) then instances.retire(round, app, instance) end
end

--- Adds the time zones of the release's jobs to a set, and returns it.
function jobs.add_zones(spec, zones)
  for _, program in pairs(spec.jobs) do
    local zone = cron.split(program.at)
    if zone then zones[zone] = true end
  end
  return zones
end

function jobs.step(round, app)
  for _, instance in pairs(app.instances) do
    if instance.kind and not instance.leaving then follow(round, app, instance) end
    if instance.leaving and not instance.result and runs.has_history(instance) then runs.abort(round, app, instance) end
  end
end

return jobs
