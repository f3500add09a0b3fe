--- Gives each volume an identity, and compares it with the folders that the hosts report. `app.volumes` has the name
-- of each volume's host, and `app.identities` everything else. src/apps/model/volume-state.ts has the states of a volume.
local constants = require 'stellwerk/apps/constants'
local stored = require 'stellwerk/apps/stored'
local volumes = {}

---@alias Mounts Placeable|{ volumes: string[] }

---@param host Host
---@param app AppState
---@param name string
---@return VolumeCopy?
function volumes.copy_on(host, app, name)
  return host.facts and host.facts.volumes and host.facts.volumes[app.name .. '/' .. name]
end

---@param copy VolumeCopy?
---@return boolean
function volumes.has_files(copy) return copy ~= nil and copy.state ~= 'missing' and copy.state ~= 'empty' end

--- Whether the host shows an earlier state of the folder than it has reported before, for example from another disk.
---@param identity VolumeState
---@param copy VolumeCopy
---@return boolean
function volumes.is_reset(identity, copy)
  local is_earlier = identity.ahead ~= nil or identity.unchecked or (copy.used or 0) < (identity.used or 0)
  return copy.state == 'original' and copy.generation == identity.generation and is_earlier
end

--- The highest generation of the volume that a host has, and the name of that host.
---@param round Round
---@param app AppState
---@param name string
---@param id string
---@return integer generation
---@return string? host
local function newest(round, app, name, id)
  local generation, where = 0, nil
  for _, host in ipairs(round.host_list) do
    local copy = volumes.copy_on(host, app, name)
    if copy and copy.id == id and copy.generation > generation then generation, where = copy.generation or 0, host.name end
  end
  return generation, where
end

--- The host whose folder has a later generation than the state knows, as after the return to an earlier schedule.
---@param round Round
---@param app AppState
---@param name string
---@return string?
function volumes.rival(round, app, name)
  local identity = app.identities[name]
  local generation, where = newest(round, app, name, identity.id)
  return generation > identity.generation and where ~= identity.host and where or nil
end

---@param round Round
---@return string
function volumes.new_id(round) return ('%x-%08x'):format(round.now // 1, math.random(0, 0xffffffff)) end

--- Lets the standby keep its copy if that has writes which the new generation lacks. An app without a standby
-- needs this too, because a former one keeps its copy and may become the standby again.
---@param round Round
---@param app AppState
---@param name string
---@param before VolumeState
---@param up_to number? The new generation has the writes until then.
function volumes.note_gap(round, app, name, before, up_to)
  local identity, paired = app.identities[name], app.standby and app.standby.volumes[name] or {}
  stored.note_missed(round, app, name, before, up_to)
  -- A standby that has missed a generation still has its copy from before the earlier gap.
  if before.gap and not (paired.current and paired.generation == before.generation) then
    up_to = up_to and before.gap.up_to and math.min(up_to, before.gap.up_to)
  end
  identity.gap = { snapshot = identity.snapshot or 'none', at = round.now, up_to = up_to }
  identity.gap_generation = nil
end

--- Makes the folder on `host` the next generation of the volume. All other folders become outdated.
---@param round Round
---@param app AppState
---@param name string
---@param host Host
---@param claim Claim
---@param id? string The id of a volume that the state does not know yet.
---@return VolumeState
function volumes.assign(round, app, name, host, claim, id)
  local before = app.identities[name]
  id = before and before.id or id or volumes.new_id(round)
  ---@type VolumeState
  local identity = {
    id = id,
    generation = math.max(before and before.generation or 0, (newest(round, app, name, id))) + 1,
    since = before and before.since or round.now,
    host = host.name,
    host_id = host.id,
    claim = claim,
  }
  if before then
    identity.formers, identity.lease = before.formers, before.lease and (before.away and volumes.new_id(round) or before.lease)
    identity.forks, identity.gap, identity.unstopped = before.forks, before.gap, before.unstopped
    identity.missed_copies = before.missed_copies
    identity.gap_generation = before.gap and (before.gap_generation or before.generation)
    if before.away and not before.lease and not before.lost and before.host ~= host.name then
      identity.unstopped = identity.unstopped or {}
      identity.unstopped[before.host] = round:mark()
    end
    for other in pairs(before.copies or {}) do
      identity.copies = identity.copies or {}
      identity.copies[other] = 'new'
    end
    if identity.copies then identity.copies[host.name] = nil end
  end
  app.volumes[name], app.identities[name] = host.name, identity
  return identity
end

--- Ends the claim if the host has carried it out, or never can.
---@param identity VolumeState
---@param host Host
---@param copy VolumeCopy?
local function follow_claim(identity, host, copy)
  local is_adoption = identity.claim == 'adopt'
  identity.host_id = host.id
  if copy and copy.id == identity.id and copy.generation >= identity.generation then
    identity.claim, identity.snapshot, identity.pending = nil, nil, nil
  elseif is_adoption and copy and copy.id and identity.generation == 1 then
    -- The state is from a backup that is older than the record.
    identity.id, identity.claim = copy.id, nil
  elseif (is_adoption or identity.claim == 'keep') and not volumes.has_files(copy) then
    -- A program may have left its volume empty.
    if not (is_adoption and copy and copy.state == 'empty') then identity.claim = nil end
  elseif is_adoption and copy and copy.state ~= 'unmarked' and copy.state ~= 'original' then
    identity.claim = 'keep'
  end
end

---@param identity VolumeState
---@param copy VolumeCopy?
---@return Loss?
local function loss_of(identity, copy)
  if not copy or not volumes.has_files(copy) then return 'missing' end
  if not copy.id then return 'copy' end
  if copy.id ~= identity.id then return 'other' end
  if copy.generation < identity.generation or volumes.is_reset(identity, copy) then return 'outdated' end
  return copy.state == 'copy' and 'copy' or nil
end

---@param round Round
---@param app AppState
---@param name string
---@param identity VolumeState
local function judge(round, app, name, identity)
  local host = round:host(identity.host)
  identity.away, identity.host_id = not host.alive or nil, identity.host_id or host.id
  if not host.alive then identity.awaited = nil end
  if not (host.facts and host.facts.volumes) then
    if host.alive and host.id ~= identity.host_id then identity.lost = identity.lost or 'missing' end
    return
  end
  local copy = volumes.copy_on(host, app, name)
  local is_adoption = identity.claim == 'adopt'
  if identity.claim then follow_claim(identity, host, copy) end
  -- Until now, a copy of the folder could not have a record.
  if is_adoption and identity.claim ~= 'adopt' then identity.since = round.now end
  stored.follow_lineage(host, app, name, identity)
  identity.lost, identity.rival = not identity.claim and loss_of(identity, copy) or nil, nil
  local since = identity.awaited or round.now
  identity.awaited = nil
  -- A move leaves no folder behind, so a missing one must not hide its successor.
  identity.rival = identity.lost and volumes.rival(round, app, name)
  if identity.rival then identity.lost = 'newer' end
  if identity.claim or identity.lost or not copy then return end
  -- A machine that replaces a host may report its folders before its pool. The volume would then lose its copies, and
  -- start without asking whether they are ahead.
  local is_early = host.id ~= identity.host_id and (identity.copies or app.standby) and copy.state == 'original' and not stored.keeper(host)
  if is_early and not round:reached(since + constants.preparation_ms) then
    identity.lost, identity.awaited = 'missing', since
    return
  end
  identity.generation, identity.used, identity.host_id = copy.generation or 0, copy.used, host.id
  identity.rival = volumes.rival(round, app, name)
  if identity.rival then
    identity.lost = 'newer'
  elseif copy.state == 'restored' then
    volumes.assign(round, app, name, host, 'keep')
    volumes.note_gap(round, app, name, identity)
    round:note(app, ('the volume "%s" continues from a backup on %s'):format(name, host.name))
  end
end

--- Brings the identities up to date.
---@param round Round
---@param app AppState
function volumes.observe(round, app)
  for name in pairs(app.identities) do
    if not app.volumes[name] then app.identities[name], app.was_wiped = nil, true end
  end
  for name in pairs(app.volumes) do
    local identity = app.identities[name]
    judge(round, app, name, identity)
    local unstopped = {}
    -- A host stops the program when its agent has the schedule. Its return in gossip does not prove that.
    for host, mark in pairs(identity.unstopped or {}) do
      local facts = round:host(host).alive and round:host(host).facts
      local is_known = round.state.hosts[host] or (round.state.removed or {})[host]
      unstopped[host] = is_known and not (facts and facts.applied.roles >= mark.serial) and mark or nil
    end
    identity.unstopped = next(unstopped) and unstopped or nil
  end
end

--- Whether the hosts have confirmed all volumes of the program, or are adopting them.
---@param app AppState
---@param program Placeable
---@return boolean
function volumes.are_usable(app, program)
  for _, name in ipairs(program.volumes or {}) do
    local identity = app.identities[name]
    if identity and (identity.lost or identity.claim and identity.claim ~= 'adopt') then return false end
    if identity and identity.moving and identity.moving.phase ~= 'copy' then return false end
  end
  return true
end

--- The key `volumes` of the process config. A folder that is still to be adopted has no record to expect.
---@param app AppState
---@param program Placeable
---@param spec Release The release of the program.
---@return table<string, { id: string, generation: integer, used: integer?, lease: string? }>?
function volumes.expected(app, program, spec)
  local expected = {}
  for _, name in ipairs(program.volumes or {}) do
    local identity = app.identities[name]
    if identity and identity.claim ~= 'adopt' then
      local lease = stored.settings(spec, name).failover and (identity.lease or 'none')
      expected[name] = { id = identity.id, generation = identity.generation, used = identity.used, lease = lease }
    end
  end
  return next(expected) and expected or nil
end

--- A process or job of a release that uses each volume.
---@param spec Release?
---@return table<string, string>
function volumes.users(spec)
  local users = {}
  for _, programs in ipairs(spec and { spec.jobs, spec.processes } or {}) do
    for name, program in pairs(programs) do
      for _, volume in ipairs(program.volumes or {}) do users[volume] = name end
    end
  end
  return users
end

--- A volume of the process that only one of its instances may have at a time, or nil. With `names`, only these count.
---@param process ReleaseProcess
---@param names? string[]
---@return string?
function volumes.exclusive(process, names)
  for _, name in ipairs(names or process.volumes) do
    if not volumes.shared({ volumes = { name } }, { volumes = process.sharedVolumes or {} })[1] then return name end
  end
  return nil
end

--- The names of the volumes that both programs use.
---@param one Mounts
---@param other Mounts
---@return string[]
function volumes.shared(one, other)
  local names = {}
  for _, name in ipairs(one.volumes or {}) do
    for _, each in ipairs(other.volumes or {}) do names[#names + 1] = each == name and name or nil end
  end
  return names
end

--- Whether a backup keeps the program from starting.
---@param app AppState
---@param program Mounts
---@return boolean
function volumes.are_suspended(app, program)
  for _, stop in pairs(app.backup_stops or {}) do
    if stop.granted and volumes.shared(stop, program)[1] then return true end
  end
  return false
end

return volumes
