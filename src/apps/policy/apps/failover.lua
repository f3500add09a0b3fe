--- A copy takes over when the host of its volume is lost. Safety does not depend on the times in this module.
-- With `failover: auto`, a container runs only while its host has a lease, and src/apps/storage/replication/lease.ts ensures
-- that two leases never overlap. A database with synchronous commits needs none: it commits nothing without its receiver.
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
local writers = require 'stellwerk/apps/writers'
local failover = {}

--- The old lease lasts about this long anyway, and a host that returns in time loses nothing.
local wait_ms = constants.lease_ms
--- A database waits no longer until its copy has been read. Damage that is found later is reported.
local read_ms = 1500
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
---@param names string[]
---@param recovery Recovery
local function fail_over(round, app, names, recovery)
  round:note(app, ('the volume "%s" fails over from %s to %s'):format(table.concat(names, '", "'), app.volumes[names[1]], recovery.host.name))
  copies.recover(round, app, names, recovery)
  -- After a partition, this state must win over one that does not know the failover.
  round:stamp(app)
end

--- A received log makes up for a copy that is behind. Nothing makes up for a log that may lack commits.
---@param round Round
---@param app AppState
---@param spec Release
---@param name string
---@param log LogState
local function take_over_log(round, app, spec, name, log)
  -- A database that still answers its receiver has lost only its agent. Hosts of the preceding release cannot seal an epoch.
  if stored.log_on(round:host(log.host or ''), app, name).unheard ~= log.epoch or not round.state.format then return end
  local group, inspection = promote.group(spec, { name }), app.identities[name].inspection
  if app.identities[name].moving or #group.volumes > 1 then return end
  if damage.awaits_copies(round, app, { name }) and not (inspection and round:reached(inspection.at + read_ms)) then return end
  local recovery = copies.newest(round, app, group, { name })
  if recovery and copies.is_whole(round, app, name, recovery) then fail_over(round, app, { name }, recovery) end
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
  local recovery = writers.are_fenced(app, names) and has_recent_copy(round, app, names) and copies.newest(round, app, group, names)
  if recovery and not recovery.is_outdated then fail_over(round, app, names, recovery) end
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
    if identity.moving or identity.stayed and identity.stayed.hurried and not round:reached(identity.stayed.at + handover_ms) then return end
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
    local last = identity.lease or identity.unused_lease
    identity.lease = is_leased(app, name) and (last or volumes.new_id(round)) or nil
    identity.unused_lease = not identity.lease and last or nil
    local log = identity.log and identity.log.state ~= 'ending' and identity.log or nil
    if serving and (log and not log.manual or not log and stored.settings(serving, name).failover) then
      local facts = round:host(identity.host).facts
      if identity.away and log then
        take_over_log(round, app, serving, name, log)
      elseif identity.away then
        take_over(round, app, serving, name)
      elseif facts and facts.shutting_down then
        hand_over(round, app, serving, name)
      end
    end
  end
end

return failover
