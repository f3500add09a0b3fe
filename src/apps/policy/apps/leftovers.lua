--- Data that a release does not account for: volumes that it leaves unused, and folders that the hosts already have
-- for its new volumes.
local func = require 'stellwerk/func'
local orders = require 'stellwerk/apps/orders'
local releases = require 'stellwerk/apps/releases'
local stored = require 'stellwerk/apps/stored'
local volumes = require 'stellwerk/apps/volumes'
local leftovers = {}

--- Whether the folder has files that nobody has deleted.
---@param app AppState
---@param name string
---@param host Host
---@param copy VolumeCopy
---@return boolean
function leftovers.counts(app, name, host, copy)
  -- A host that was away during `remove --volumes` still has the deleted volume. A restored one is wanted.
  local is_deleted = app.was_wiped and copy.id and copy.state ~= 'restored' or orders.removes(app, name, host)
  return volumes.has_files(copy) and not is_deleted
end

--- A sentence for each volume that the app stops using with this release.
---@param app AppState
---@param spec Release
---@return string[]
function leftovers.unused(app, spec)
  ---@type UpdateState?, string[]
  local update, texts = releases.update(app), {}
  local kept, serving = volumes.users(spec), volumes.users(releases.spec(app, app.release))
  local coming = volumes.users(update and releases.spec(app, update.release))
  local added = func.filter(func.keys(kept), function(name) return not app.volumes[name] end)
  for name, host in pairs(app.volumes) do
    if not kept[name] and (serving[name] or coming[name] or not app.release) then
      local instead = added[1] and (' The new volume "%s" does not get this data.'):format(added[1]) or ''
      if #added == 1 and serving[name] then
        instead = ('%s To keep it under that name, first run: stellwerk volumes rename %s/%s %s'):format(instead, app.name, name, added[1])
      end
      texts[#texts + 1] = ('The release does not use the volume "%s". Its data stays on %s.%s'):format(name, host, instead)
    end
  end
  -- A volume is created at its first use, and the serving release starts its programs until the update replaces it.
  for name, user in pairs(serving) do
    if not (kept[name] or app.volumes[name] or (app.renamed or {})[name]) then
      texts[#texts + 1] = ('The release does not use the volume "%s". It does not exist yet, but %s can still create it during the update.'):format(name, user)
    end
  end
  return texts
end

--- Orders versions such as 10.6 and 10.11.
---@param version string?
---@return number
local function rank_of(version)
  local major, minor = (version or ''):match '^(%d*)%.?(%d*)'
  return (tonumber(major) or 0) * 1000 + (tonumber(minor) or 0)
end

--- A refusal if a release would start a database on the volume that an upgrade has left, or on an empty one.
---@param app AppState
---@param number integer? That of a rollback. A deployment is refused only for an entry of `databases`.
---@param spec Release
---@return string?
function leftovers.former_database(app, number, spec)
  local serving = releases.spec(app, app.release)
  for _, name in ipairs(func.keys(serving and serving.processes or {})) do
    local own, other = serving.processes[name], spec.processes[name]
    local volume = own.database and own.database[number and 'version' or 'password'] and other and other.volumes[1]
    if volume and volume ~= own.volumes[1] and not (app.renamed or {})[volume] then
      local differs = other.database and other.database.version ~= own.database.version
      if differs or not other.database and not app.volumes[volume] then
        -- Only an upgrade can be undone, and it never turns a process into an entry.
        local former = other.database or {}
        local may_undo = (own.database.password == nil) == (former.password == nil) and rank_of(former.version) <= rank_of(own.database.version)
        return ('%s has another version of %s, whose volume "%s" lacks the latest writes. '):format(number and 'r' .. number or 'The release', name, volume)
          .. ('Deploy that code with the version of %s that serves now.'):format(name)
          .. (may_undo and (' To undo an upgrade: stellwerk db upgrade %s/%s --undo'):format(app.name, name) or '')
      end
    end
  end
  return nil
end

--- The hosts with the newest files for a volume that the state does not know. Several hosts leave the choice open.
---@param round Round
---@param app AppState
---@param name string
---@return Host[]
local function candidates(round, app, name)
  local found = {}
  for _, host in ipairs(round.host_list) do
    local copy = volumes.copy_on(host, app, name)
    if copy and leftovers.counts(app, name, host, copy) then found[#found + 1] = { host = host, copy = copy } end
  end
  local function is_outdated(one)
    return #func.filter(found, function(other)
      ---@type VolumeCopy, VolumeCopy
      local a, b = one.copy, other.copy
      return a.id and a.id == b.id and (a.generation < b.generation or a.generation == b.generation and a.used < b.used)
    end) > 0
  end
  return func.map(func.filter(found, function(each) return not is_outdated(each) end), function(each) return each.host end)
end

--- The host of each new volume whose folder exists already, and a refusal if several hosts have one.
---@param round Round
---@param app AppState
---@param spec Release
---@return table<string, Host> hosts
---@return string? refusal
function leftovers.existing(round, app, spec)
  local found, refusal = {}, nil
  for name in pairs(volumes.users(spec)) do
    local hosts = app.volumes[name] and {} or candidates(round, app, name)
    found[name] = hosts[1]
    if hosts[2] then
      local names = table.concat(func.map(hosts, function(host) return host.name end), ', ')
      refusal = ('Several hosts have a folder for the volume "%s": %s. Rename it on all but the one with the right data.'):format(name, names)
    end
  end
  return found, refusal
end

--- Lets the new volumes of an accepted release continue with their existing folders.
---@param round Round
---@param app AppState
---@param spec Release
function leftovers.adopt(round, app, spec)
  for name, host in pairs((leftovers.existing(round, app, spec))) do
    local copy = volumes.copy_on(host, app, name)
    volumes.assign(round, app, name, host, 'keep', copy and copy.id)
  end
end

--- Copies the names that Compose has for the volumes out of the release, because the volumes outlive the releases.
---@param app AppState
function leftovers.keep_names(app)
  local spec, kept = stored.spec(app), {}
  for volume, name in pairs(spec and spec.sourceVolumes or not app.release and app.source_volumes or {}) do
    kept[volume] = app.volumes[volume] and name or nil
  end
  app.source_volumes = next(kept) and kept or nil
end

return leftovers
