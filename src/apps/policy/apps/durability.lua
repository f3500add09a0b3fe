--- Synchronous commits: a host with a copy also receives the log of the volume, and commits wait for it. This module chooses that
-- host and records whether it has all commits. The hosts vote before commits stop waiting, so safety does not depend on the
-- times here. src/apps/model/durability.ts has the fields.
local constants = require 'stellwerk/apps/constants'
local domains = require 'stellwerk/apps/domains'
local drill = require 'stellwerk/apps/drill'
local func = require 'stellwerk/func'
local instances = require 'stellwerk/apps/instances'
local promote = require 'stellwerk/apps/promote'
local releases = require 'stellwerk/apps/releases'
local stored = require 'stellwerk/apps/stored'
local volumes = require 'stellwerk/apps/volumes'
local durability = {}

local least_hosts = constants.least_failover_hosts
local most_reasons = 5
--- An agent or a keeper that restarts keeps its part.
local patience_ms = 10000
--- A receiver may have to wait for one more transfer of the copy.
local join_ms = 60000
--- The pause before another receiver doubles from the second failure on.
local first_pause_ms, longest_pause_ms = 2000, 300000
--- With `strict`, commits wait during that pause.
local longest_strict_pause_ms = 4000
--- A receiver that fails later than this has worked.
local proven_ms = 60000

--- Why a volume could not get its first receiver, or nil. One that has the key already can be deployed during a fault.
---@param round Round
---@param app AppState
---@param name string
---@param group Group
---@return string?
local function first_obstacle(round, app, name, group)
  local identity = app.identities[name]
  if identity and identity.log then return nil end
  if identity and not stored.has_snapshots(round, identity) then
    return ('but it has no snapshots on %s. See "stellwerk volumes list", or remove the key.'):format(identity.host)
  end
  local able, reasons = identity and 1 or 0, {}
  for _, host in ipairs(round.host_list) do
    if not (identity and identity.host == host.name) then
      local obstacle = promote.obstacle(app, group, host)
      able, reasons[#reasons + 1] = able + (obstacle and 0 or 1), obstacle and #reasons < most_reasons and ('%s: %s'):format(host.name, obstacle) or nil
    end
  end
  return able < 2 and ('but no second host could take it over (%s).'):format(table.concat(reasons, '; ')) or nil
end

--- The hosts with a pool and the labels that the programs ask for.
---@param round Round
---@param group Group
---@param trusts_silent boolean Whether a host counts whose labels are unknown.
---@return integer
local function fitting_hosts(round, group, trusts_silent)
  return #func.filter(round.host_list, function(host)
    if not (round.state.hosts[host.name] or {}).pool then return false end
    for key, value in pairs(group.labels) do
      if host.labels[key] ~= value and (host.has_reported or not trusts_silent) then return false end
    end
    return true
  end)
end

--- Why the cluster cannot keep the promise of the release, or nil.
---@param round Round
---@param app AppState
---@param spec Release
---@return string?
function durability.refusal(round, app, spec)
  for _, name in ipairs(func.keys(volumes.users(spec))) do
    if stored.demanded_durability(spec, name) then
      local subject = ('The database with the volume "%s" has the key durability'):format(name)
      if round.host_count < least_hosts then
        return ('%s, which needs at least %d hosts. The cluster has %d. Add hosts, or remove the key.'):format(subject, least_hosts, round.host_count)
      end
      local without = func.filter(func.keys(round.state.hosts), function(host) return not round.state.hosts[host].pool end)
      if round.host_count - #without < least_hosts then
        return ('%s, which needs %d hosts with a pool. Run "stellwerk pool convert" on %s.'):format(subject, least_hosts, table.concat(without, ' or '))
      end
      local group = promote.group(spec, { name })
      if #group.volumes > 1 then
        return ('%s, but a program has it together with another volume, whose last writes a failover would lose. Separate them.'):format(subject)
      end
      if fitting_hosts(round, group, true) < 2 then return ('%s, but no second host has the labels that it asks for.'):format(subject) end
      local obstacle = first_obstacle(round, app, name, group)
      if obstacle then return ('%s, %s'):format(subject, obstacle) end
    end
  end
  return nil
end

--- The newest epoch that any living host has released.
---@param round Round
---@param app AppState
---@param name string
---@return number
local function released(round, app, name)
  local newest = 0
  for _, host in ipairs(round.host_list) do newest = math.max(newest, stored.log_on(host, app, name).released or 0) end
  return newest
end

---@param round Round
---@param voters integer
---@param is_counted fun(host: Host): any
---@return boolean
local function is_majority(round, voters, is_counted) return 2 * #func.filter(round.host_list, is_counted) > voters end

--- Whether the copy and the log on this host have every commit of the volume.
---@param round Round
---@param app AppState
---@param name string
---@param host Host
---@return boolean
function durability.is_whole(round, app, name, host)
  local log = app.identities[name].log
  return log ~= nil and log.state == 'synchronous' and log.host == host.name and stored.log_on(host, app, name).received == log.epoch
    and released(round, app, name) < log.epoch and is_majority(round, log.voters or 0, function(each) return each.facts end)
end

--- Adds the received log to the copy from which the new generation starts.
---@param identity VolumeState
---@param before VolumeState
---@param is_whole boolean
function durability.continue(identity, before, is_whole)
  if not before.log then return end
  identity.replay = { generation = stored.data_generation(before) }
  if not is_whole then return end
  identity.replay.epoch, identity.recovered.whole = before.log.epoch, true
  identity.basis = { epoch = before.log.epoch, generation = before.generation, from = before.host, from_id = before.host_id }
  -- The former server can commit nothing.
  if identity.unstopped then identity.unstopped[before.host] = nil end
  if not next(identity.unstopped or {}) then identity.unstopped = nil end
end

--- No program has run with a generation that still has its basis, so the former folder can take its place again.
---@param round Round
---@param app AppState
---@param name string
---@param basis LogBasis
local function follow_basis(round, app, name, basis)
  local identity, former = app.identities[name], round:host(basis.from)
  local home = round:host(identity.host)
  local function has_sealed(host)
    local vote = stored.log_on(host, app, name)
    return vote.sealed == basis.epoch and (vote.released or 0) < basis.epoch
  end
  -- The promotion proves that the receiver has stopped acknowledging.
  local is_promoted = not identity.claim and stored.log_on(home, app, name).promoted == basis.epoch
  local has_won = basis.won or is_promoted and is_majority(round, round.host_count, has_sealed)
  -- Another leader may have taken the failover back since the last stamp, and its state would win when it returns.
  if has_won and not (basis.won and basis.term == round.input.epoch) then
    round:stamp(app)
    basis.won, basis.term = app.changed, round.input.epoch
  end
  if basis.won then
    -- Otherwise the next leader could take the failover back after the first commits.
    local function knows(host) return stored.log_on(host, app, name).won == basis.won end
    if not identity.log or is_majority(round, round.host_count, knows) then identity.basis = nil end
    return
  end
  local failed = stored.log_on(home, app, name).failed
  local reason = released(round, app, name) >= basis.epoch and 'its log may lack commits'
    or failed and failed.epoch == basis.epoch and failed.why == 'damaged' and 'its log is damaged'
    or identity.away and former.alive and 'it is lost'
  if not reason then return end
  identity.away = true
  local back = volumes.assign(round, app, name, former, 'keep')
  back.host_id, back.away = former.id or basis.from_id, not former.alive or nil
  back.stayed = { to = home.name, text = reason, cause = { code = home.alive and 'other' or 'host-lost' }, at = round.now }
  back.resumes = basis.generation
  stored.note_former(back, identity.host_id, 'diverged')
  round:stamp(app)
  round:note(app, ('the volume "%s" does not fail over to %s: %s'):format(name, home.name, reason))
end

--- The random part keeps two leaders from giving one epoch to two hosts.
---@param round Round
---@param app AppState
---@param name string
---@return integer
local function next_epoch(round, app, name)
  local last = math.max((app.identities[name].log or {}).epoch or 0, released(round, app, name))
  return math.floor(math.max(last + 1, round.now)) + math.random(0, 999)
end

--- The host with a current copy that could run the programs. `avoided` is taken only if there is no other.
---@param round Round
---@param app AppState
---@param name string
---@param group Group
---@param avoided string?
---@return string?
local function best_receiver(round, app, name, group, avoided)
  local copies = app.identities[name].copies or {}
  local able = func.filter(func.keys(copies), function(host)
    return copies[host] == 'current' and promote.can_take_over(app, group, round:host(host))
  end)
  return func.filter(able, function(host) return host ~= avoided end)[1] or able[1]
end

--- Why the epoch ends, or nil. A lost receiver alone is no reason: it still has all commits if the holder is lost too.
---@param round Round
---@param app AppState
---@param name string
---@param group Group
---@param log LogState
---@return LogEnd?
local function end_of(round, app, name, group, log)
  local host = round:host(log.host)
  local failed = stored.log_on(host, app, name).failed
  if failed and failed.epoch == log.epoch then return failed.why end
  if released(round, app, name) >= log.epoch then return 'released' end
  if not (app.identities[name].copies or {})[log.host] then return 'unfit' end
  local has_other = (best_receiver(round, app, name, group, log.host) or log.host) ~= log.host
  if host.facts and host.facts.shutting_down and (has_other or not log.strict) then return 'unfit' end
  if not (has_other and log.exposed and round:reached(log.exposed + patience_ms)) then return nil end
  if log.waiting or not promote.can_take_over(app, group, host) then return 'unfit' end
  local is_running = instances.holder(app, { volumes = { name } }, function(instance) return instance.ready end)
  return log.state ~= 'synchronous' and is_running and round:reached(log.chosen + join_ms) and 'slow' or nil
end

---@param round Round
---@param app AppState
---@param name string
---@param why LogEnd
local function end_epoch(round, app, name, why)
  local log = app.identities[name].log --[[@as LogState]]
  local is_proven = log.state == 'synchronous' and round.now - log.since >= proven_ms
  log.ended = { host = log.host, why = why, at = round.now, count = (not is_proven and log.ended and log.ended.count or 0) + 1 }
  if log.state == 'synchronous' then
    log.state, log.since = 'unprotected', round.now
    round:note(app, ('%s may lack commits of the volume "%s" from now on'):format(log.host, name))
  end
  log.epoch, log.host, log.chosen, log.waiting = next_epoch(round, app, name), nil, nil, nil
end

---@param round Round
---@param log LogState
---@return boolean
local function has_paused(round, log)
  local count = log.ended and log.ended.count or 0
  local longest_ms = log.strict and longest_strict_pause_ms or longest_pause_ms
  return count < 2 or round:reached(log.ended.at + math.min(longest_ms, first_pause_ms * (1 << math.min(count - 2, 10))))
end

---@param round Round
---@param app AppState
---@param name string
---@param group Group
---@param log LogState
local function tend(round, app, name, group, log)
  local home = round:host(app.identities[name].host)
  local holder = stored.log_on(home, app, name)
  if home.facts then log.waiting, log.lax, log.voters = log.strict and holder.stalled or nil, holder.lax, round.host_count end
  local why = log.host and end_of(round, app, name, group, log)
  if why then end_epoch(round, app, name, why) end
  local chosen = not log.host and has_paused(round, log) and best_receiver(round, app, name, group, (log.ended or {}).host)
  if chosen then log.epoch, log.host, log.chosen = next_epoch(round, app, name), chosen, round.now end
  local receiver = round:host(log.host or '')
  if log.state == 'unprotected' and holder.confirmed == log.epoch and stored.log_on(receiver, app, name).received == log.epoch then
    log.state, log.since = 'synchronous', round.now
    round:note(app, ('%s has every commit of the volume "%s"'):format(log.host, name))
  end
  local is_covered = log.state == 'synchronous' and not log.waiting and promote.can_take_over(app, group, receiver)
  log.exposed = not is_covered and (log.exposed or round.now) or nil
end

--- The database must stop waiting. One that does not run now does that at its next start.
---@param round Round
---@param app AppState
---@param name string
local function wind_up(round, app, name)
  local identity = app.identities[name]
  if identity.log.state ~= 'ending' then identity.log = { epoch = next_epoch(round, app, name), state = 'ending', since = round.now } end
  local is_running = instances.holder(app, { volumes = { name } }, function(instance) return not instance.held and not instance.kind end)
  if not is_running or stored.log_on(round:host(identity.host), app, name).confirmed == identity.log.epoch then identity.log = nil end
end

--- Whether hosts were removed without a majority. Those may have released the epoch, and hosts that join cannot tell.
---@param round Round
---@param log LogState
---@return boolean
local function lacks_voters(round, log)
  return round.host_count < (log.voters or 0) and not is_majority(round, log.voters, function(host) return host.alive end)
end

--- Whether a database that asks for nothing gets synchronous commits: only where a failover can follow.
---@param round Round
---@param app AppState
---@param name string
---@param spec Release?
---@return boolean
local function is_default(round, app, name, spec)
  local identity, settings = app.identities[name], stored.settings(spec, name)
  if not spec or not settings.log or settings.durability or domains.production_of(app.name) then return false end
  local is_on = identity.log ~= nil and identity.log.state ~= 'ending'
  -- The received log has the last commits of a lost host, also if that has been removed.
  if identity.replay or identity.resumes or identity.basis then return true end
  if identity.lost or identity.away then return is_on end
  if round.host_count < least_hosts or not round.state.format or drill.is_on(round) then return false end
  if stored.wanted_copies(spec, name) == 0 or not stored.has_snapshots(round, identity) then return false end
  local group = promote.group(spec, { name })
  for _, member in ipairs(group.members or {}) do
    -- The receiver would keep it awake.
    if ((spec.processes[member] or {}).autoscale or {}).sleepAfterMs then return false end
  end
  return #group.volumes == 1 and fitting_hosts(round, group, is_on) >= 2
end

---@param round Round
---@param app AppState
function durability.step(round, app)
  for _, name in ipairs(func.keys(app.identities)) do
    local basis = app.identities[name].basis
    if basis then follow_basis(round, app, name, basis) end
    local identity, spec = app.identities[name], stored.spec(app)
    if not identity.claim then identity.replay, identity.resumes = nil, nil end
    -- An update that replaces the volume leaves its promise until the switch.
    if identity.log and not volumes.users(spec)[name] then spec = releases.spec(app, app.release) end
    local settings = stored.settings(spec, name)
    local mode = stored.demanded_durability(spec, name) or is_default(round, app, name, spec)
    if mode then
      if not identity.log or identity.log.state == 'ending' then
        identity.log = { epoch = next_epoch(round, app, name), state = 'unprotected', since = round.now }
      end
      local log = identity.log --[[@as LogState]]
      -- A drill usually has one host.
      log.strict = mode == 'strict' and not drill.is_on(round) or nil
      log.manual = settings.manualFailover
      if not (identity.lost or identity.away or identity.claim or identity.basis) then
        tend(round, app, name, promote.group(spec, { name }), log)
      elseif log.host and released(round, app, name) >= log.epoch then
        end_epoch(round, app, name, 'released')
      elseif log.state == 'synchronous' and lacks_voters(round, log) then
        end_epoch(round, app, name, 'unchecked')
      end
    elseif identity.log then
      wind_up(round, app, name)
    end
  end
end

return durability
