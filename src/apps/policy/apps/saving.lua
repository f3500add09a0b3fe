--- Snapshots before an update that may change the data, and the rollback that returns to them.
local constants = require 'stellwerk/apps/constants'
local damage = require 'stellwerk/apps/damage'
local func = require 'stellwerk/func'
local instances = require 'stellwerk/apps/instances'
local promote = require 'stellwerk/apps/promote'
local releases = require 'stellwerk/apps/releases'
local stored = require 'stellwerk/apps/stored'
local volumes = require 'stellwerk/apps/volumes'
local saving = {}

local wait_ms = 60000

--- Whether the update runs a migration, or gives a volume to another image.
---@param app AppState
---@param update UpdateState
---@param prepares boolean Whether it runs `prepare`, if the release has one.
---@return boolean
local function may_change_data(app, update, prepares)
  ---@type Release?, Release
  local old, spec = releases.spec(app, update.from), releases.spec(app, update.release)
  if prepares and spec.prepare or update.once then return true end
  for name, process in pairs(spec.processes) do
    local before = old and old.processes[name]
    if process.volumes[1] and not (before and before.image == process.image) then return true end
  end
  return false
end

--- Asks for snapshots of all volumes of the app. A migration reaches a database without mounting its volume.
---@param round Round
---@param app AppState
---@param update UpdateState
---@param is_forced boolean?
function saving.begin(round, app, update, is_forced)
  if update.from == update.release then return end
  ---@type KeptRelease?
  local left = releases.find(app, update.from)
  if left then left.left = nil end
  if not (is_forced or may_change_data(app, update, update.careful)) then return end
  local old, new = volumes.users(releases.spec(app, update.from)), volumes.users(releases.spec(app, update.release))
  local names = func.filter(func.keys(app.volumes), function(name)
    return (old[name] or new[name]) and stored.has_snapshots(round, app.identities[name])
  end)
  update.saving = names[1] and { label = ('r%d-%d'):format(update.release, round.now // 1), volumes = names }
end

--- Makes the update depend on its snapshots. A rollback does not, because it is the repair.
---@param app AppState
---@param update UpdateState
function saving.require(app, update)
  if update.saving then update.saving.required = may_change_data(app, update, update.phase == 'backing') or nil end
end

--- For an update that nobody watches. Many programs migrate their database when they start.
---@param round Round
---@param app AppState
---@param update UpdateState
function saving.insist(round, app, update)
  saving.begin(round, app, update, true)
  if update.saving then update.saving.required = true end
end

--- A volume whose agent is down is still in use, so the update waits for it like for a slow host.
---@param round Round
---@param identity VolumeState?
---@return boolean
local function is_lost(round, identity)
  return not identity or identity.lost ~= nil or identity.away ~= nil and not round:host(identity.host).silent
end

--- The id of the snapshot, or nil and the reason why there is none. Nothing while the host is to answer.
---@param round Round
---@param app AppState
---@param update UpdateState
---@param name string
---@return string? snapshot
---@return string? failure
---@return boolean? is_unused No program has started with it, so it has no data.
local function outcome(round, app, update, name)
  local identity = app.identities[name]
  if is_lost(round, identity) then return nil, 'it is lost' end
  local saved = stored.on(round:host(identity.host), app, name).saved
  if saved and saved.label == update.saving.label then return saved.snapshot, saved.failure, saved.is_unused end
  return nil, round:reached(update.entered + wait_ms) and ('%s has not answered within a minute'):format(identity.host) or nil
end

--- Returns the text of the step, whether it has ended, and whether the update must fail. No migration reaches a lost volume.
---@param round Round
---@param app AppState
---@param update UpdateState
---@return string
---@return boolean
---@return boolean?
function saving.step(round, app, update)
  local snapshots, texts = {}, {}
  for _, name in ipairs(update.saving.volumes) do
    local snapshot, failure, is_unused = outcome(round, app, update, name)
    if not (snapshot or failure or is_unused) then return ('waits for a snapshot of "%s"'):format(name), false end
    if failure and update.saving.required and not is_lost(round, app.identities[name]) then
      update.saving = nil
      local text = 'no snapshot of "%s": %s. The data is unchanged. Free space (see stellwerk hosts disk), or deploy without that way back: add %s'
      return text:format(name, failure, constants.failed_snapshot_option), true, true
    end
    snapshots[name], texts[#texts + 1] = snapshot, failure and ('no snapshot of "%s": %s'):format(name, failure)
  end
  ---@type KeptRelease?
  local left = releases.find(app, update.from)
  if left then left.left = { to = update.release, at = round.now, snapshots = snapshots } end
  update.saving, update.unsaved = nil, texts[1] and table.concat(texts, '; ')
  if next(snapshots) then table.insert(texts, 1, 'a snapshot of ' .. table.concat(func.keys(snapshots), ', ')) end
  return table.concat(texts, '; '), true
end

--- The release whose data a failed deployment may have changed, if that release still serves.
---@param app AppState
---@return integer?
function saving.harmed_release(app)
  ---@type UpdateState, KeptRelease?
  local last, serving = app.updates[1], releases.find(app, app.release)
  return last and last.failure and serving and serving.left and serving.left.to == last.release and app.release or nil
end

--- Whether a rollback with data only repeats the request for this update. Another request must replace the files again,
-- because the programs have changed them since.
---@param last UpdateState
---@param token any
---@return boolean
function saving.is_repeated(last, token)
  return last.with_data ~= nil and (last.outcome == 'running' or token ~= nil and token == last.token)
end

--- The snapshots from the end of a release by volume, or nil and a refusal.
---@param round Round
---@param app AppState
---@param number integer
---@param spec Release
---@return table<string, string>?
---@return string?
function saving.snapshots_of(round, app, number, spec)
  ---@type KeptRelease.left?, table<string, string>
  local left, found = releases.find(app, number).left, {}
  for name in pairs(volumes.users(spec)) do
    local snapshot, host = left and left.snapshots[name], round:host(app.volumes[name] or '')
    if app.volumes[name] and not snapshot then
      return nil, ('No snapshot of the volume "%s" was taken when r%d was replaced. See stellwerk volumes list.'):format(name, number)
    elseif app.volumes[name] and snapshot and not stored.has_snapshot(host, app, name, snapshot) then
      ---@type Host?
      local other = func.filter(round.host_list, function(each) return stored.has_snapshot(each, app, name, snapshot) end)[1]
      if other then
        return nil, ('The snapshot %s of the volume "%s" is on %s, and the volume is on %s. First run: stellwerk volumes move %s/%s %s')
          :format(snapshot, name, other.name, host.name, app.name, volumes.users(spec)[name], other.name)
      end
      return nil, ('%s does not report the snapshot %s of the volume "%s". See stellwerk volumes list.'):format(host.name, snapshot, name)
    end
    local refusal = app.volumes[name] and snapshot and damage.refusal(host, app, name, snapshot)
    if refusal then return nil, refusal end
    found[name] = app.volumes[name] and snapshot
  end
  if not next(found) then return nil, ('r%d has no volume. Roll back without --with-data.'):format(number) end
  return found
end

--- Has the hosts read the snapshots while the programs still run. Returns the answer for as long as that lasts.
---@param round Round
---@param app AppState
---@param snapshots table<string, string>
---@return Answer?
function saving.inspect(round, app, snapshots)
  local answer
  for name, snapshot in pairs(snapshots) do
    local host = round:host(app.volumes[name])
    if damage.inspect(round, app, name, host, snapshot) then answer = damage.not_yet(host) end
  end
  return answer
end

--- The release serves from now on, even if it fails to start: the one that it replaces must not meet the old data.
---@param round Round
---@param app AppState
---@param update UpdateState
---@param snapshots table<string, string>
function saving.restore(round, app, update, snapshots)
  local spec = releases.spec(app, update.release)
  app.release, update.from, update.with_data = update.release, nil, true
  for name, snapshot in pairs(snapshots) do promote.claim(round, app, name, round:host(app.volumes[name]), snapshot) end
  for _, instance in pairs(app.instances) do
    local is_kept = not instance.kind and releases.alike(releases.spec(app, instance.release), spec, instance.process)
    if not is_kept then instances.retire(round, app, instance) end
  end
end

return saving
