--- Chooses the hosts that keep copies of volumes, and finds the newest copy of a lost one.
local damage = require 'stellwerk/apps/damage'
local durability = require 'stellwerk/apps/durability'
local func = require 'stellwerk/func'
local promote = require 'stellwerk/apps/promote'
local releases = require 'stellwerk/apps/releases'
local stored = require 'stellwerk/apps/stored'
local volumes = require 'stellwerk/apps/volumes'
local copies = {}

--- A host that restarts keeps its copies.
local replace_ms = 300000
--- After this time without a host that could receive the log, a volume with `durability` gets a further copy.
local exposed_ms = 20000

--- The copies of volumes that belong together, from one moment.
---@class Recovery
---@field host Host
---@field at integer
---@field snapshots table<string, string>
---@field is_outdated boolean It is of an earlier generation.
---@field is_damaged boolean

---@param host Host
---@param app AppState
---@param name string
---@param with_damaged boolean?
---@return Replica[]
local function replicas_on(host, app, name, with_damaged)
  local facts = stored.on(host, app, name)
  if not (with_damaged and facts.damaged_replicas) then return facts.replicas or {} end
  local all = { table.unpack(facts.replicas or {}) }
  return table.move(facts.damaged_replicas, 1, #facts.damaged_replicas, #all + 1, all)
end

---@param app AppState
---@param names string[]
---@param host Host
---@param with_damaged boolean?
---@return Recovery?
function copies.on(app, names, host, with_damaged)
  local best
  for _, first in ipairs(replicas_on(host, app, names[1], with_damaged)) do
    local found, count = { host = host, at = first.at, snapshots = {}, is_outdated = false, is_damaged = false }, 0
    for _, name in ipairs(names) do
      local identity = app.identities[name]
      ---@type Replica?
      local replica = func.filter(replicas_on(host, app, name, with_damaged), function(each)
        return each.at == first.at and each.id == identity.id
      end)[1]
      if replica then
        found.snapshots[name], count = replica.snapshot, count + 1
        found.is_outdated = found.is_outdated or replica.generation < stored.data_generation(identity)
          or identity.ahead ~= nil and not identity.ahead[host.name]
        found.is_damaged = found.is_damaged or damage.is_known(host, app, name, replica.snapshot)
      end
    end
    if count == #names and copies.is_newer(found, best) then best = found end
  end
  return best
end

--- A sound copy comes before a damaged one of any age.
---@param one Recovery
---@param other Recovery?
---@return boolean
function copies.is_newer(one, other)
  if other and one.is_damaged ~= other.is_damaged then return other.is_damaged end
  if not other or one.is_outdated ~= other.is_outdated then return not other or other.is_outdated end
  return one.at > other.at
end

--- Whether the log that its host has received completes the copy.
---@param round Round
---@param app AppState
---@param name string
---@param recovery Recovery
---@return boolean
function copies.is_whole(round, app, name, recovery)
  return not recovery.is_outdated and not recovery.is_damaged and durability.is_whole(round, app, name, recovery.host)
end

--- The newest copy on a host that can run the programs of `group`.
---@param round Round
---@param app AppState
---@param group Group
---@param names string[]
---@param with_damaged boolean?
---@return Recovery?
function copies.newest(round, app, group, names, with_damaged)
  local best
  for _, host in ipairs(round.host_list) do
    local found = copies.on(app, names, host, with_damaged)
    if found and not promote.obstacle(app, group, host) then
      if copies.is_whole(round, app, names[1], found) then return found end
      if copies.is_newer(found, best) then best = found end
    end
  end
  return best
end

---@param round Round
---@param app AppState
---@param names string[]
---@param recovery Recovery
function copies.recover(round, app, names, recovery)
  for _, name in ipairs(names) do
    local before, is_whole = app.identities[name], copies.is_whole(round, app, name, recovery)
    local identity = promote.claim(round, app, name, recovery.host, recovery.snapshots[name])
    identity.recovered = { from = before.host, up_to = recovery.at, at = round.now }
    if before.host_id ~= identity.host_id then stored.note_former(identity, before.host_id, is_whole and 'replayed' or 'diverged') end
    if not is_whole then stored.note_fork(round, identity, before, recovery.at) end
    volumes.note_gap(round, app, name, before, is_whole and round.now or recovery.at)
    if not recovery.is_outdated then durability.continue(identity, before, is_whole) end
  end
end

--- The number of copies on each host, counted once in a round.
---@param round Round
---@return table<string, integer>
local function load_of(round)
  if round.copy_load then return round.copy_load end
  round.copy_load = {}
  for _, app in pairs(round.apps) do
    for _, identity in pairs(app.identities) do
      for name in pairs(identity.copies or {}) do round.copy_load[name] = (round.copy_load[name] or 0) + 1 end
    end
  end
  return round.copy_load
end

--- The best host for one more copy: one that could run the programs, in a new zone, with an earlier copy, with
-- other copies of the app, with few others.
---@param round Round
---@param app AppState
---@param group Group
---@param names string[]
---@param taken table<string, boolean> Includes the host of the volumes.
---@return string?
local function best_host(round, app, group, names, taken)
  local zones, load, best, best_rank = {}, load_of(round), nil, math.huge
  for name in pairs(taken) do zones[round:host(name).labels.zone or ''] = true end
  local of_app = {}
  for _, identity in pairs(app.identities) do
    for name in pairs(identity.copies or {}) do of_app[name] = true end
  end
  for _, host in ipairs(round.host_list) do
    local keeper = stored.keeper(host)
    if keeper and not keeper.obstacle and not taken[host.name] then
      local rank = (promote.obstacle(app, group, host) and 4 or 0) + (zones[host.labels.zone or ''] and 2 or 0)
        + (#stored.on(host, app, names[1]).snapshots > 0 and 0 or 1) + (of_app[host.name] and 0 or 0.5) + (load[host.name] or 0) / 1e6
      if rank < best_rank then best, best_rank = host.name, rank end
    end
  end
  if best then load[best] = (load[best] or 0) + 1 end
  return best
end

--- A volume whose log is in trouble keeps all its copies, and gets one more if none of their hosts can receive it.
---@param round Round
---@param app AppState
---@param group Group
---@param identity VolumeState
---@return integer
local function copies_for_log(round, app, group, identity)
  local log, hosts = identity.log, func.keys(identity.copies or {})
  if not (log and log.exposed) then return 0 end
  local failed = log.waiting and log.host or log.state ~= 'synchronous' and log.ended and log.ended.count > 1 and log.ended.host
  local function is_able(host) return host.name ~= identity.host and host.name ~= failed and promote.can_take_over(app, group, host) end
  local able = func.filter(round.host_list, function(host) return is_able(host) and not stored.keeper(host).obstacle end)
  local has_copy = func.filter(able, function(host) return (identity.copies or {})[host.name] ~= nil end)[1]
  return #hosts + (able[1] and not has_copy and round:reached(log.exposed + exposed_ms) and 1 or 0)
end

---@param round Round
---@param app AppState
---@param group Group
---@param names string[]
---@param count integer
---@return string[]
local function hosts_for(round, app, group, names, count)
  local home = app.volumes[names[1]]
  local chosen, taken, silent = {}, { [home] = true }, {}
  local receiver = (app.identities[names[1]].log or {}).host
  if receiver and (round.state.hosts[receiver] or {}).pool then chosen[1], taken[receiver] = receiver, true end
  for _, name in ipairs(names) do
    for host in pairs(app.identities[name].copies or {}) do
      local known = round.state.hosts[host]
      if known and known.pool and known.lost and round:reached(known.lost + replace_ms) then
        silent[host] = true
      elseif known and known.pool and not taken[host] and #chosen < count then
        chosen[#chosen + 1], taken[host] = host, true
      end
    end
  end
  while #chosen < count do
    -- Without a substitute, a lost host stays, so that its copy shows as overdue.
    local host = best_host(round, app, group, names, taken) or func.filter(func.keys(silent), function(name) return not taken[name] end)[1]
    if not host then break end
    chosen[#chosen + 1], taken[host] = host, true
  end
  return chosen
end

--- `current` lets all other hosts drop their copies, so none of those may be newer.
---@param round Round
---@param app AppState
---@param name string
---@param hosts string[]
---@return table<string, CopyState>?
local function states_of(round, app, name, hosts)
  local identity, states, others_at = app.identities[name], {}, 0
  local home = round:host(identity.host)
  for _, host in ipairs(hosts) do states[host] = (identity.copies or {})[host] or 'new' end
  for _, host in ipairs(round.host_list) do
    local found = not states[host.name] and copies.on(app, { name }, host)
    if found and not found.is_outdated then others_at = math.max(others_at, found.at) end
  end
  for host, before in pairs(states) do
    local found = copies.on(app, { name }, round:host(host))
    local is_current = found and not found.is_outdated and (before == 'current' or found.at >= others_at)
    if (stored.on(home, app, name).behind or {})[host] then
      states[host] = 'behind'
    elseif stored.keeper(round:host(host)) and stored.keeper(home) then
      states[host] = is_current and 'current' or 'new'
    end
  end
  return next(states) and states or nil
end

--- `spec` knows only one of the two volumes of a database upgrade. The other must not get the default copy meanwhile.
---@param app AppState
---@param spec Release?
---@param name string
---@return integer
local function wanted_copies(app, spec, name)
  local usual = stored.wanted_copies(spec, name)
  if volumes.users(spec)[name] then return usual end
  for _, instance in pairs(app.instances) do
    local own = instance.of and not instance.bare and releases.spec(app, instance.release) or nil
    if volumes.users(own)[name] then return math.min(usual, stored.wanted_copies(own, name)) end
  end
  local is_switching = app.halt and app.halt.token or releases.update(app)
  return is_switching and not (app.identities[name] or {}).copies and 0 or usual
end

--- Volumes that belong together get the same hosts. Nothing changes while a volume is lost or gets another folder.
---@param round Round
---@param app AppState
function copies.step(round, app)
  local spec, is_done = stored.spec(app), {}
  for first, identity in pairs(app.identities) do
    stored.observe(round, app, first, identity)
    damage.observe(round, app, first, identity)
    if not (identity.lost or identity.away or identity.claim or stored.has_snapshots(round, identity)) then identity.copies = nil end
  end
  for first in pairs(app.identities) do
    local group = not is_done[first] and stored.has_snapshots(round, app.identities[first]) and promote.group(spec, { first })
    local names, count, is_steady = {}, 0, true
    for _, name in ipairs(group and group.volumes or {}) do
      local identity, wanted = app.identities[name], wanted_copies(app, spec, name)
      is_done[name], is_steady = true, is_steady and not (identity and (identity.lost or identity.away or identity.claim))
      -- A new copy would accept the files of a host that was reset.
      if identity and identity.copies and not stored.is_trusted(round:host(identity.host), app, name) then is_steady = false end
      if identity and wanted > 0 and stored.has_snapshots(round, identity) then
        names[#names + 1], count = name, math.max(count, wanted, copies_for_log(round, app, group or {}, identity))
      elseif identity and not (identity.lost or identity.away) then
        identity.copies = nil
      end
    end
    local hosts = is_steady and names[1] and hosts_for(round, app, group or {}, names, count)
    for _, name in ipairs(hosts and names or {}) do app.identities[name].copies = states_of(round, app, name, hosts or {}) end
  end
end

return copies
