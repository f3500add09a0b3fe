--- Decides when a host may stop programs to back up volumes without snapshots. The host stops and starts them, so that
-- their return needs no leader. Jobs wait for the backup, and the backup gives way to whatever a person has asked for.
local func = require 'stellwerk/func'
local instances = require 'stellwerk/apps/instances'
local releases = require 'stellwerk/apps/releases'
local volumes = require 'stellwerk/apps/volumes'
local backups = {}

--- Why the programs must not be stopped now, or nil.
---@param app AppState
---@param host string
---@param stop BackupStop
---@return string?
local function obstacle(app, host, stop)
  if app.removing then return 'the app is being removed' end
  if releases.update(app) then return 'an update is running' end
  for _, name in ipairs(stop.volumes) do
    local identity = app.identities[name]
    if not identity or identity.host ~= host or identity.claim or identity.lost then return ('the volume "%s" is not ready'):format(name) end
    if identity.moving then return ('the volume "%s" is being moved'):format(name) end
  end
  ---@param instance InstanceState
  ---@return boolean
  local function needs_volume(instance)
    if not instance.kind then return (instance.replace or instance.leaving or (instance.files or {}).due or (instance.files or {}).leaving) ~= nil end
    return not instance.result and not (stop.granted and instance.held and instance.kind == 'job')
  end
  ---@type InstanceState?
  local user = instances.holder(app, stop, needs_volume)
  return user and (user.kind and '%s is running' or '%s is being replaced'):format(user.process)
end

--- Ends the stops that their hosts have withdrawn. An agent that dies ends its stop by that.
---@param round Round
---@param app AppState
function backups.observe(round, app)
  if not app.backup_stops then return end
  local stops = {}
  for name, stop in pairs(app.backup_stops) do
    local host = round:host(name)
    local request = host.facts and host.facts.backup_stop
    if host.alive and (not host.has_reported or request and request.token == stop.token) then stops[name] = stop end
    for _, instance in pairs(stops[name] and stop.granted and app.instances or {}) do
      local is_user = not instance.kind and volumes.shared(stop, instances.program(app, instance))[1]
      if is_user and not instance.ready then instance.detail, instance.cause = 'is stopped for a backup', nil end
    end
  end
  app.backup_stops = next(stops) and stops or nil
end

--- Answers new requests, and revokes stops that are in the way. Call it after all steps that start or move something.
---@param round Round
function backups.decide(round)
  for _, host in ipairs(round.host_list) do
    local request = host.alive and host.facts and host.facts.backup_stop
    local app = request and round.apps[request.app]
    if request and app then
      app.backup_stops = app.backup_stops or {}
      local stop = app.backup_stops[host.name] or { token = request.token, volumes = func.copy(request.volumes) }
      app.backup_stops[host.name], stop.obstacle = stop, stop.obstacle or obstacle(app, host.name, stop)
      if not (stop.granted or stop.obstacle) then
        stop.granted = true
        round:note(app, ('the users of the volume "%s" stop for a backup'):format(table.concat(stop.volumes, '", "')))
      end
    end
  end
end

return backups
