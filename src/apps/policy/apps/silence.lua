--- Tells a host whose agent is silent from a lost host. The other hosts test its doors and report what they find.
local capabilities = require 'stellwerk/apps/capabilities'
local silence = {}

--- The longest wait for the first sighting. A new leader has no facts at first, and a test takes up to 2.5 s.
local wait_ms = 5000

local ranks = { absent = 1, running = 2, serving = 3 }

--- The best sighting of the host, and whether any host can report one.
---@param round Round
---@param name string
---@return HostPresence? presence
---@return boolean has_witnesses
local function sighted(round, name)
  local best, has_witnesses = nil, false
  for _, other in ipairs(round.host_list) do
    local sightings = (other.facts or {}).sightings
    local is_awaited = other.alive and not other.has_reported and capabilities.has(round.state.hosts[other.name], 'sightings')
    has_witnesses = has_witnesses or sightings ~= nil or is_awaited
    local presence = ((sightings or {})[name] or {}).presence
    if ranks[presence or ''] and ranks[presence] > (ranks[best or ''] or 0) then best = presence end
  end
  return best, has_witnesses
end

--- Whether a host of the last schedule stays, although gossip does not know it. The other agents may have restarted while
--- its own was down. Only an open door shows that it still belongs to this cluster.
---@param leader Host
---@param hosts table<string, HostState> Those of the last schedule.
---@param name string
---@return boolean
function silence.is_unheard(leader, hosts, name)
  if not leader.has_reported then return capabilities.has(hosts[leader.name], 'sightings') end
  local sighting = ((leader.facts or {}).sightings or {})[name]
  return sighting ~= nil and (sighting.presence or 'serving') == 'serving'
end

--- Sets `silence` of the hosts that gossip has lost.
---@param round Round
---@param before table<string, HostState> The hosts of the last schedule.
function silence.observe(round, before)
  for name, known in pairs(round.state.hosts) do
    if not round:host(name).alive then
      local presence, has_witnesses = sighted(round, name)
      local last = before[name].silence or { since = round.now }
      -- A host that has announced its shutdown is not waited for.
      presence = presence or last.presence or (before[name].shutting_down or has_witnesses and round:reached(last.since + wait_ms)) and 'absent' or nil
      known.silence = has_witnesses and { since = last.since, presence = presence } or nil
    end
  end
end

--- Whether only the agent of the host is down, or may be.
---@param round Round
---@param name string
---@return boolean
function silence.may_run(round, name)
  local found = (round.state.hosts[name] or {}).silence
  return found ~= nil and found.presence ~= 'absent'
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
  local is_answering = is_open(round, app, instance)
  if instance.lost then return has_volume and instance.was_ready == true and is_answering == true end
  return instance.ready == true and is_answering ~= false
end

--- The refusal to continue the volumes elsewhere while their programs may still write. Only the agent could stop these.
---@param round Round
---@param app AppState
---@param names string[]
---@return Answer? answer
function silence.refusal(round, app, names)
  for _, name in ipairs(names) do
    local home = app.volumes[name]
    if home and silence.may_run(round, home) then
      if not round.state.hosts[home].silence.presence then return { error = ('The hosts are testing whether %s still runs.'):format(home), retry = true } end
      local text = '%s has the volume "%s" and still answers; only its agent is down. Two instances would accept writes. '
        .. 'To lose nothing, run "systemctl restart stellwerk-agent" there. Otherwise switch %s off first.'
      return { error = text:format(home, name, home) }
    end
  end
  return nil
end

return silence
