--- Keeps a volume from having two writers. A lost host may only be cut off, and then still runs its programs.
local constants = require 'stellwerk/apps/constants'
local func = require 'stellwerk/func'
local instances = require 'stellwerk/apps/instances'
local releases = require 'stellwerk/apps/releases'
local stored = require 'stellwerk/apps/stored'
local volumes = require 'stellwerk/apps/volumes'
local writers = {}

--- Whether no program has the volume, and its host starts none before it has heard a leader again.
---@param round Round
---@param app AppState
---@param name string
---@return boolean
local function is_stopped(round, app, name)
  local identity = app.identities[name]
  local host = round:host(identity.host)
  if not host.alive then return identity.stopped == true end
  local folder, is_wanted = volumes.copy_on(host, app, name), instances.holder(app, { volumes = { name } }) ~= nil
  if not folder then return identity.stopped == true and not is_wanted end
  -- A host of a smaller cluster starts its volumes alone after the next boot.
  return not folder.busy and (not is_wanted or host.facts.shutting_down == true and round.host_count >= constants.least_failover_hosts)
end

--- Whether every container that may have one of the volumes depends on its lease.
---@param app AppState
---@param names string[]
---@return boolean
function writers.are_fenced(app, names)
  for _, name in ipairs(names) do
    local function is_free(instance) return not stored.settings(releases.spec(app, instance.release), name).failover end
    if instances.holder(app, { volumes = { name } }, is_free) then return false end
  end
  return true
end

--- Whether the former program ends with its lease, and the next one waits for that.
---@param app AppState
---@param name string
---@return boolean
local function is_leased(app, name)
  local has_failover = stored.settings(releases.spec(app, app.release), name).failover ~= nil
  return app.identities[name].lease ~= nil and has_failover and writers.are_fenced(app, { name })
end

--- Whether the host of the volume is lost, and nothing is known to stop its programs there.
---@param app AppState
---@param name string
---@return boolean
function writers.may_run(app, name)
  local identity = app.identities[name]
  return identity ~= nil and identity.away == true and not (identity.lost or identity.stopped or is_leased(app, name))
end

--- The refusal to continue the volumes elsewhere, unless the operator has confirmed that their hosts are off.
---@param app AppState
---@param names string[]
---@param off any The names of those hosts.
---@return Answer? answer
function writers.refusal(app, names, off)
  for _, name in ipairs(names) do
    local home = app.volumes[name]
    local is_off = type(off) == 'table' and func.filter(off, function(host) return host == home end)[1]
    if writers.may_run(app, name) and not is_off then
      local text = '%s may only be cut off, and still accept writes for the volume "%s". Switch it off, and confirm that with --host-is-off.'
      return { code = 'may-run', error = text:format(home, name), host = home }
    end
  end
  return nil
end

--- Call it after all placements of the round.
---@param round Round
function writers.step(round)
  for _, app in pairs(round.apps) do
    for name, identity in pairs(app.identities) do identity.stopped = is_stopped(round, app, name) or nil end
  end
end

return writers
