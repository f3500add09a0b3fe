--- `failover: auto`: a copy takes over when the host of its volume is lost. A container with such a volume runs only
-- while its host has a lease, and a failover begins a new one. src/apps/storage/replication/lease.ts ensures that two leases
-- never overlap, so safety does not depend on the times in this module.
local constants = require 'stellwerk/apps/constants'
local copies = require 'stellwerk/apps/copies'
local damage = require 'stellwerk/apps/damage'
local func = require 'stellwerk/func'
local instances = require 'stellwerk/apps/instances'
local promote = require 'stellwerk/apps/promote'
local releases = require 'stellwerk/apps/releases'
local stored = require 'stellwerk/apps/stored'
local transfer = require 'stellwerk/apps/transfer'
local volumes = require 'stellwerk/apps/volumes'
local failover = {}

--- The old lease lasts about this long anyway, and a host that returns in time loses nothing.
local wait_ms = constants.lease_ms
local least_hosts = constants.least_failover_hosts
--- A host waits no longer for a handover, so a failed one is not repeated.
local handover_ms = constants.handover_ms

--- Why the cluster cannot fail over the volumes of the release, or nil.
---@param round Round
---@param spec Release
---@return string?
function failover.refusal(round, spec)
  for name in pairs(volumes.users(spec)) do
    local is_auto = stored.settings(spec, name).failover
    if is_auto and round.host_count < least_hosts then
      return ('The volume "%s" has failover: auto, which needs at least %d hosts. The cluster has %d.'):format(name, least_hosts, round.host_count)
    end
    for _, other in ipairs(is_auto and promote.group(spec, { name }).volumes or {}) do
      if not stored.settings(spec, other).failover then
        return ('The volumes "%s" and "%s" stay on one host. Set failover: auto for both or for neither.'):format(name, other)
      end
    end
  end
  return nil
end

--- Whether every container that may have one of the volumes depends on its lease.
---@param app AppState
---@param names string[]
---@return boolean
local function is_fenced(app, names)
  for _, name in ipairs(names) do
    local function is_free(instance) return not stored.settings(releases.spec(app, instance.release), name).failover end
    if instances.holder(app, { volumes = { name } }, is_free) then return false end
  end
  return true
end

--- Whether a container with the volume has a lease, or may start with one. An earlier release does not count only because
-- its other processes still run: the lease would then hide a second writer.
---@param app AppState
---@param name string
---@return boolean
local function is_leased(app, name)
  local function has_failover(number)
    local spec = releases.spec(app, number)
    return spec ~= nil and stored.settings(spec, name).failover ~= nil
  end
  local update = releases.update(app)
  if has_failover(app.release) or update and (has_failover(update.release) or has_failover(update.from)) then return true end
  for _, instance in pairs(app.instances) do
    if has_failover(instance.release) and volumes.shared({ volumes = { name } }, instances.program(app, instance))[1] then return true end
  end
  return false
end

--- Whether a living host has a copy that kept up until the volumes were lost.
---@param round Round
---@param app AppState
---@param names string[]
---@return boolean
local function has_recent_copy(round, app, names)
  for host, state in pairs(app.identities[names[1]].copies or {}) do
    if state == 'current' and copies.on(app, names, round:host(host)) then return true end
  end
  return false
end

---@param round Round
---@param app AppState
---@param spec Release
---@param first string
local function take_over(round, app, spec, first)
  local home = app.volumes[first]
  local known = round.state.hosts[home]
  if known and not (known.lost and round:reached(known.lost + wait_ms)) then return end
  local group = promote.group(spec, { first })
  local names = func.filter(group.volumes, function(name) return app.volumes[name] ~= nil end)
  for _, name in ipairs(names) do
    if app.volumes[name] ~= home or app.identities[name].moving or not stored.settings(spec, name).failover then return end
  end
  if damage.awaits_copies(round, app, names) then return end
  -- A received log makes up for a copy that is behind. Nothing makes up for a log that may lack commits.
  local needs_log = stored.demanded_durability(spec, first) or app.identities[first].log
  local recovery = is_fenced(app, names) and (needs_log or has_recent_copy(round, app, names)) and copies.newest(round, app, group, names)
  if not recovery or recovery.is_outdated or needs_log and not copies.is_whole(round, app, first, recovery) then return end
  copies.recover(round, app, names, recovery)
  -- After a partition, this state must win over one that does not know the failover.
  round:stamp(app)
  round:note(app, ('the volume "%s" fails over from %s to %s'):format(table.concat(names, '", "'), home, recovery.host.name))
end

--- Moves the volumes of a host that shuts down to their copy. That loses no write, and needs no wait for the lease.
---@param round Round
---@param app AppState
---@param spec Release
---@param first string
local function hand_over(round, app, spec, first)
  local group = promote.group(spec, { first })
  local names = func.filter(group.volumes, function(name) return app.volumes[name] ~= nil end)
  for _, name in ipairs(names) do
    local identity = app.identities[name]
    if identity.moving or identity.stayed and not round:reached(identity.stayed.at + handover_ms) then return end
  end
  if app.removing or transfer.obstacle(round, app, names) then return end
  for name, state in pairs(app.identities[first].copies or {}) do
    local host = round:host(name)
    local can_take = state == 'current' and not promote.obstacle(app, group, host)
    if can_take and not host.facts.shutting_down then
      transfer.begin(round, app, names, host, { hurried = true })
      return
    end
  end
end

---@param round Round
---@param app AppState
function failover.step(round, app)
  local serving = releases.spec(app, app.release)
  for _, name in ipairs(func.keys(app.identities)) do
    local identity = app.identities[name]
    identity.lease = is_leased(app, name) and (identity.lease or volumes.new_id(round)) or nil
    if serving and stored.settings(serving, name).failover then
      local facts = round:host(identity.host).facts
      if identity.away then take_over(round, app, serving, name) elseif facts and facts.shutting_down then hand_over(round, app, serving, name) end
    end
  end
end

return failover
