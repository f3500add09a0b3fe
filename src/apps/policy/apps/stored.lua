--- What the keepers of the hosts report about volumes, and what the release asks of them.
local releases = require 'stellwerk/apps/releases'
local stored = {}

---@param host Host
---@return KeeperFacts?
function stored.keeper(host) return host.facts and host.facts.keeper end

---@param host Host
---@param app AppState
---@param name string
---@return StoredFacts
function stored.on(host, app, name)
  local keeper = stored.keeper(host)
  return keeper and keeper.volumes[app.name .. '/' .. name] or { snapshots = '' }
end

---@param host Host
---@param app AppState
---@param name string
---@return LogFacts
function stored.log_on(host, app, name) return host.facts and host.facts.logs and host.facts.logs[app.name .. '/' .. name] or {} end

---@param host Host
---@param app AppState
---@param name string
---@param snapshot string
---@return boolean
function stored.has_snapshot(host, app, name, snapshot)
  return (' ' .. stored.on(host, app, name).snapshots .. ' '):find(' ' .. snapshot .. ' ', 1, true) ~= nil
end

---@param host Host
---@return boolean
function stored.is_unmounted(host) return (stored.keeper(host) or {}).unmounted == true end

--- The release that is being deployed, or else the one that serves or was stopped.
---@param app AppState
---@return Release?
function stored.spec(app)
  ---@type UpdateState?
  local update = releases.update(app)
  return update and not update.failure and releases.spec(app, update.release) or releases.held(app)
end

---@param spec Release?
---@param name string
---@return VolumeStorage
function stored.settings(spec, name) return spec and (spec.storage or {})[name] or {} end

--- What the release asks for, whatever the cluster can do.
---@param spec Release?
---@param name string
---@return 'synchronous'|'strict'?
function stored.demanded_durability(spec, name)
  local mode = stored.settings(spec, name).durability
  return mode ~= 'off' and mode or nil --[[@as 'synchronous'|'strict'?]]
end

---@param spec Release?
---@param name string
---@return integer
function stored.wanted_copies(spec, name)
  local settings = stored.settings(spec, name)
  return settings.plain and 0 or settings.copies or 1
end

--- It goes by the state, so the answer also holds while the host does not report.
---@param round Round
---@param identity VolumeState
---@return boolean
function stored.has_snapshots(round, identity) return (round.state.hosts[identity.host] or {}).pool ~= nil and not identity.obstacle end

--- The generation whose copies are current. A failover that was taken back has changed no data.
---@param identity VolumeState
---@return integer
function stored.data_generation(identity) return identity.claim and identity.resumes or identity.generation end

--- Lets a host turn its outdated folder of the volume into a snapshot.
---@param identity VolumeState|LeftVolume
---@param host_id string?
---@param reason 'move'|'diverged'|'replayed'
function stored.note_former(identity, host_id, reason)
  if not host_id then return end
  identity.formers = identity.formers or {}
  identity.formers[host_id] = reason
end

--- Lets the host that had the volume `before` a promotion find out whether it has writes that the snapshot lacks.
---@param round Round
---@param identity VolumeState
---@param before VolumeState
---@param up_to number? The time of the copy.
function stored.note_fork(round, identity, before, up_to)
  -- The folder of a lost volume is not the one that had its last writes.
  if before.lost or not before.host_id or before.host_id == identity.host_id then return end
  identity.forks = identity.forks or {}
  identity.forks[before.host_id] = { snapshot = identity.snapshot, at = round.now, up_to = up_to }
end

--- Nobody could choose a copy that did not answer, so its host must report its later writes when it does.
---@param round Round
---@param app AppState
---@param name string
---@param before VolumeState
---@param up_to number? The new generation has the writes until then.
function stored.note_missed(round, app, name, before, up_to)
  local identity = app.identities[name]
  local history = identity.host_id == before.host_id and stored.on(round:host(identity.host), app, name).history or {}
  local is_known = history.number and history.generation == before.generation
  local missed = identity.missed_copies or {}
  for other, state in pairs(before.copies or {}) do
    local host = round:host(other)
    if state ~= 'new' and (before.unchecked or not (host.alive and stored.keeper(host))) then
      -- With an earlier entry, that host still has the copy from before the earlier gap.
      missed[other] = missed[other] or {
        snapshot = identity.snapshot or 'none', at = round.now, up_to = up_to, ['until'] = round.now, generation = before.generation,
        lineage = is_known and { number = history.number, branches = history.branches } or nil,
      }
    end
  end
  identity.missed_copies = next(missed) and missed or nil
end

--- A host gives up such a copy only after it has looked at the entry.
---@param round Round
---@param app AppState
---@param name string
---@param identity VolumeState
local function forget_missed(round, app, name, identity)
  local missed = {}
  for other, gap in pairs(identity.missed_copies or {}) do
    local host = round:host(other)
    local is_open = not (host.alive and stored.keeper(host)) or stored.is_unmounted(host)
    for _, replica in ipairs(stored.on(host, app, name).replicas or {}) do is_open = is_open or replica.generation <= gap.generation end
    missed[other] = is_open and gap or nil
  end
  identity.missed_copies = next(missed) and missed or nil
end

---@param round Round
---@param app AppState
---@param name string
---@param identity VolumeState
function stored.observe(round, app, name, identity)
  forget_missed(round, app, name, identity)
  local home = round:host(identity.host)
  local keeper = stored.keeper(home)
  if keeper and not identity.claim then
    identity.obstacle, identity.unmounted = keeper.obstacle or stored.on(home, app, name).obstacle, keeper.unmounted
  end
  local formers = {}
  -- A removed host can return with writes that exist nowhere else.
  for id, reason in pairs(identity.formers or {}) do formers[id] = reason ~= 'move' and reason or nil end
  for _, host in ipairs(identity.formers and round.host_list or {}) do
    -- A former host that gets the volume back has its old folder until the promotion.
    local is_rid = host.name == identity.host and identity.claim ~= 'promote'
      or host.facts and host.facts.volumes and not host.facts.volumes[app.name .. '/' .. name]
    if host.id then formers[host.id] = not is_rid and identity.formers[host.id] or nil end
  end
  identity.formers = next(formers) and formers or nil
  local forks = {}
  for id, fork in pairs(identity.forks or {}) do forks[id] = formers[id] and fork or nil end
  identity.forks = next(forks) and forks or nil
end

--- Whether the host reports the volume, and has ended the check of its files after its boot.
---@param home Host
---@param app AppState
---@param name string
---@return boolean
function stored.is_trusted(home, app, name) return stored.keeper(home) ~= nil and not stored.on(home, app, name).verdicts end

--- Keeps what the holder has learned from its copies. It no longer reports that after a restart of its agent.
---@param home Host
---@param app AppState
---@param name string
---@param identity VolumeState
function stored.follow_lineage(home, app, name, identity)
  local facts = stored.on(home, app, name)
  if facts.history and facts.history.generation == identity.generation then identity.branches = facts.history.branches end
  if not (facts.verdicts and facts.verdicts.generation == identity.generation) then return end
  local ahead = identity.ahead or {}
  for target, verdict in pairs(facts.verdicts.copies) do ahead[target] = verdict == 'ahead' or nil end
  identity.ahead = next(ahead) and ahead or nil
  if identity.ahead or facts.verdicts.files then identity.unchecked = not identity.ahead and facts.verdicts.files == 'unchecked' or nil end
  -- The others may have accepted the old files, whose time is later.
  for host in pairs(identity.ahead and identity.copies or {}) do
    if not ahead[host] then identity.copies[host] = 'new' end
  end
end

--- Whether the host has the lease for each of these volumes that needs one in the release, and no failover can be taken back.
---@param host Host
---@param app AppState
---@param spec Release
---@param names string[]
---@return boolean
function stored.has_leases(host, app, spec, names)
  for _, name in ipairs(names) do
    local identity = app.identities[name] or {}
    local lease = identity.lease
    if identity.basis then return false end
    if stored.settings(spec, name).failover and not (lease and host.facts and (host.facts.leases or {})[lease]) then return false end
  end
  return true
end

return stored
