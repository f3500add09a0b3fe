--- Keeps damaged snapshots from becoming volumes. Hosts read a snapshot before it is promoted without its source.
local stored = require 'stellwerk/apps/stored'
local damage = {}

--- A stopped program waits no longer for a large snapshot. A failover waits as long anyway.
local read_ms = 30000
--- A restore that comes later has its snapshot read again.
local valid_ms = 45000

---@param host Host
---@param app AppState
---@param name string
---@param snapshot string?
---@return boolean
function damage.is_known(host, app, name, snapshot)
  local damaged = stored.on(host, app, name).damaged_snapshots
  return damaged ~= nil and snapshot ~= nil and (' ' .. damaged .. ' '):find(' ' .. snapshot .. ' ', 1, true) ~= nil
end

--- Why the snapshot must not be restored, or nil.
---@param host Host
---@param app AppState
---@param name string
---@param snapshot string
---@return string?
function damage.refusal(host, app, name, snapshot)
  if not damage.is_known(host, app, name, snapshot) then return nil end
  local text = 'The snapshot %s of the volume "%s" is damaged on %s. Choose another one. '
    .. 'To get a snapshot without the damaged files, run on that host: stellwerk pool salvage %s/%s %s'
  return text:format(snapshot, name, host.name, app.name, name, snapshot)
end

---@param round Round
---@return string
local function new_token(round) return ('%x-%x'):format(round.now // 1, math.random(0, 0xffffff)) end

--- Whether the result of this host is still worth waiting for.
---@param round Round
---@param app AppState
---@param name string
---@param host Host
---@return boolean
function damage.is_reading(round, app, name, host)
  local inspection = app.identities[name].inspection
  if not inspection or not stored.keeper(host) or (inspection.host or host.name) ~= host.name then return false end
  return stored.on(host, app, name).inspected ~= inspection.token and not round:reached(inspection.at + read_ms)
end

--- Has the host read a snapshot for a restore. Returns whether to wait for that.
---@param round Round
---@param app AppState
---@param name string
---@param host Host
---@param snapshot string
---@return boolean
function damage.inspect(round, app, name, host, snapshot)
  local identity = app.identities[name]
  if not (identity and stored.keeper(host)) then return false end
  local before = identity.inspection
  if not (before and before.host == host.name and before.snapshot == snapshot) then
    identity.inspection = { token = new_token(round), at = round.now, host = host.name, snapshot = snapshot }
  end
  return damage.is_reading(round, app, name, host)
end

--- The answer to an action that waits for `damage.inspect`.
---@param host Host
---@return Answer
function damage.not_yet(host) return { code = 'busy', error = ('%s is reading the snapshot. Try again in a moment.'):format(host.name), retry = true } end

--- Has all hosts read their copies of a lost volume, once for each loss.
---@param round Round
---@param app AppState
---@param name string
local function inspect_copies(round, app, name)
  local identity = app.identities[name]
  for _, host in ipairs(not identity.inspection and (identity.lost or identity.away) and round.host_list or {}) do
    if stored.keeper(host) and stored.on(host, app, name).replicas then
      identity.inspection = { token = new_token(round), at = round.now }
      return
    end
  end
end

--- Whether a host is still reading its copy of one of these lost volumes.
---@param round Round
---@param app AppState
---@param names string[]
---@return boolean
function damage.awaits_copies(round, app, names)
  for _, name in ipairs(names) do
    inspect_copies(round, app, name)
    for _, host in ipairs(round.host_list) do
      if stored.on(host, app, name).replicas and damage.is_reading(round, app, name, host) then return true end
    end
  end
  return false
end

---@param round Round
---@param app AppState
---@param name string
---@param identity VolumeState
function damage.observe(round, app, name, identity)
  local inspection, copies = identity.inspection, {}
  if inspection and (inspection.host and round:reached(inspection.at + valid_ms) or not (inspection.host or identity.lost or identity.away)) then
    identity.inspection = nil
  end
  inspect_copies(round, app, name)
  for _, host in ipairs(round.host_list) do
    local facts = stored.on(host, app, name)
    if not stored.keeper(host) then copies[host.name] = (identity.damaged_copies or {})[host.name] end
    for _, replica in ipairs(not facts.replicas and facts.damaged_replicas or {}) do
      if replica.id == identity.id then copies[host.name] = replica.at end
    end
  end
  identity.damaged_copies = next(copies) and copies or nil
  local home = round:host(identity.host)
  if stored.keeper(home) then identity.damaged = not identity.claim and stored.on(home, app, name).damaged or nil end
end

return damage
