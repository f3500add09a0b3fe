--- Tells a host whose agent is silent from a lost host. The other hosts test its doors and report what they find.
local silence = {}

--- The longest wait for the reports of the other hosts. A new leader has no facts at first, and a test takes up to 2.5 s.
local wait_ms = 5000
--- This many hosts that do not reach another one need no further report.
local enough_witnesses = 3
--- As long as gossip remembers a dead host.
local remembered_ms = 48 * 3600000

local ranks = { absent = 1, running = 2, serving = 3 }

--- The best observation of the host, and the numbers of the hosts that have reported one and that still may.
---@param round Round
---@param name string
---@return HostPresence? presence
---@return integer reported
---@return integer pending
local function sighted(round, name)
  local best, reported, pending = nil, 0, 0
  for _, other in ipairs(round.host_list) do
    local sightings = other.alive and (other.facts or {}).sightings or nil
    local presence = ((sightings or {})[name] or {}).presence
    if ranks[presence or ''] then
      best, reported = ranks[presence] > (ranks[best or ''] or 0) and presence or best, reported + 1
    elseif sightings or other.alive and not other.has_reported and round.state.hosts[other.name] then
      pending = pending + 1
    end
  end
  return best, reported, pending
end

--- Whether a host of the last schedule stays, although gossip does not know it. The other agents may have restarted while
--- it was silent. A schedule from a backup has the hosts of another cluster, so only an open door, an earlier verdict or
-- a removal that was taken back counts.
---@param hosts table<string, Host> Those that gossip knows.
---@param before table<string, HostState>
---@param name string
---@param leader string
---@param now number
---@return boolean
function silence.is_unheard(hosts, before, name, leader, now)
  if not hosts[leader].has_reported then return before[leader] ~= nil end
  local last = before[name].silence
  local is_known = before[name].returning or last and last.presence and (last.presence ~= 'absent' or now < last.since + remembered_ms)
  for _, host in pairs(hosts) do
    -- Hosts do not list one that was removed.
    local observation = ((host.facts or {}).sightings or {})[name]
    if observation and (is_known or (observation.presence or 'serving') == 'serving') then return true end
  end
  return false
end

--- One host may have a broken path of its own, so instances are given up only after the reports of the others.
---@param round Round
---@param host Host
---@param before HostState
---@return Silence?
local function concluded(round, host, before)
  local best, reported, pending = sighted(round, host.name)
  local last = before.silence or { since = round.now }
  if reported + pending == 0 then return nil end
  local is_clear = best == 'serving' or pending == 0 or reported >= enough_witnesses
  -- A host that has announced its shutdown is not waited for.
  if is_clear or before.shutting_down or last.presence == 'absent' or best and best == last.presence then
    return { since = last.since, presence = best or last.presence or 'absent' }
  end
  local doubted = last.doubted or round.now
  if (last.presence or not host.is_unheard) and round:reached(doubted + wait_ms) then
    -- Without any report, nothing contradicts the last verdict.
    return { since = last.since, presence = best or reported == 0 and last.presence or 'absent' }
  end
  return { since = last.since, presence = last.presence, doubted = doubted }
end

--- Sets `silence` of the hosts that gossip has lost, and `silent` of those that may still run.
---@param round Round
---@param before table<string, HostState> The hosts of the last schedule.
function silence.observe(round, before)
  for name, known in pairs(round.state.hosts) do
    local host = round:host(name)
    known.silence = not host.alive and concluded(round, host, before[name]) or nil
    known.returning = host.is_unheard and before[name].returning and not (known.silence or {}).presence or nil
    host.silent = known.silence and known.silence.presence ~= 'absent' or nil
    host.is_untested = known.silence and not known.silence.presence or nil
  end
end

--- Whether the door of the instance is open on its host. Nil: no host has tested it.
---@param round Round
---@param app AppState
---@param instance InstanceState
---@return boolean?
local function is_open(round, app, instance)
  local door, found = tostring(app.doors[instance.process]), nil
  for _, other in ipairs(round.host_list) do
    local doors = (((other.facts or {}).sightings or {})[instance.host] or {}).doors or {}
    if doors[door] ~= nil then found = found or doors[door] end
  end
  return found
end

--- Whether a volume has left the host during its silence. The doors there still lead to the former holder.
---@param app AppState
---@param host string
---@param found Silence
---@return boolean
local function has_lost_volume(app, host, found)
  for _, identity in pairs(app.identities) do
    local recovered = identity.recovered
    if recovered and recovered.from == host and recovered.at >= found.since then return true end
  end
  return false
end

--- Whether the instance serves, although gossip has lost its host. One that was lost stays so, because its successor may
--- be starting. An instance with a volume has none, so it returns when its door opens.
---@param round Round
---@param app AppState
---@param instance InstanceState
---@param has_volume boolean
---@return boolean
function silence.keeps(round, app, instance, has_volume)
  local found = (round.state.hosts[instance.host] or {}).silence
  if not found or (found.presence or 'serving') ~= 'serving' or instance.kind or instance.leaving then return false end
  if not has_volume and has_lost_volume(app, instance.host, found) then return false end
  local is_answering = is_open(round, app, instance)
  if instance.lost then return has_volume and instance.was_ready == true and is_answering == true end
  return instance.ready == true and is_answering ~= false
end

--- The hosts whose routers may serve without their agents, and whether one of these agents may just be restarting.
---@param round Round
---@param restart_ms number
---@return string[] names
---@return boolean is_returning
function silence.routers(round, restart_ms)
  local names, is_returning = {}, false
  for _, host in ipairs(round.host_list) do
    local known = round.state.hosts[host.name]
    if host.silent and known.router then
      names[#names + 1] = host.name
      is_returning = is_returning or not round:reached(known.silence.since + restart_ms)
    end
  end
  return names, is_returning
end

--- Why a host that is not alive cannot act, as the rest of a sentence about it.
---@param host Host
---@return string
function silence.text(host) return host.is_untested and 'does not answer' or host.silent and 'runs without its agent' or 'is lost' end

--- The refusal to continue the volumes elsewhere while their programs may still write. Only the agent could stop these.
---@param round Round
---@param app AppState
---@param names string[]
---@return Answer? answer
function silence.refusal(round, app, names)
  for _, name in ipairs(names) do
    local home = app.volumes[name]
    if home and round:host(home).silent then
      if not round.state.hosts[home].silence.presence then
        return { code = 'busy', error = ('The hosts are testing whether %s still runs.'):format(home), retry = true }
      end
      local text = '%s has the volume "%s" and still answers; only its agent is down. Two instances would accept writes. '
        .. 'To lose nothing, run "systemctl restart stellwerk-agent" there. Otherwise switch %s off first.'
      return { code = 'unavailable', error = text:format(home, name, home) }
    end
  end
  return nil
end

return silence
