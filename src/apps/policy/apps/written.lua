--- Protects the files that instances write outside their volumes. An instance with data stays where it is unless somebody
--- consents, and a successor on the same image gets the files of its predecessor.
local func = require 'stellwerk/func'
local releases = require 'stellwerk/apps/releases'
local volumes = require 'stellwerk/apps/volumes'
local written = {}

--- The only instance of a process waits this long for the host with its data, which covers a reboot.
local reboot_ms = 600000
--- Only the folders of successors that have never started can be missing, and those are few.
local most_formers = 4

---@param process ReleaseProcess?
---@return boolean
function written.is_kept_by(process)
  return process ~= nil and (process.keepsFiles or process.imageMode and not process.once and process.keepsFiles == nil) == true
end

---@param instance InstanceState
---@return boolean
function written.has_data(instance) return instance.files ~= nil and instance.files.written == 'data' and not instance.leaving end

--- Whether a new instance can take its place without a pause, because it would lack nothing. The key asks for more.
---@param app AppState
---@param instance InstanceState
---@return boolean
function written.is_blank(app, instance)
  local process = releases.spec(app, instance.release).processes[instance.process]
  return instance.files ~= nil and instance.files.written == 'nothing' and not process.keepsFiles
end

--- The value of `blank` for an update that begins.
---@param app AppState
---@return table<string, true>?
function written.blank_processes(app)
  local found = {}
  for _, instance in pairs(app.instances) do
    if not (instance.kind or instance.leaving) then found[instance.process] = found[instance.process] ~= false and written.is_blank(app, instance) end
  end
  for name, is_blank in pairs(found) do found[name] = is_blank or nil end
  return next(found) and found or nil
end

--- Whether the running update keeps the files of the process, for its successors or for the way back.
---@param app AppState
---@param name string
---@return boolean
function written.is_parked(app, name)
  local update = releases.update(app)
  return update ~= nil and not (update.blank or {})[name]
end

---@param before ReleaseProcess
---@param after ReleaseProcess
---@return boolean
local function fits_same_hosts(before, after)
  for label, value in pairs(after.labels) do
    if before.labels[label] ~= value then return false end
  end
  return true
end

--- Whether the files of an instance of one release fit an instance of the other, as after the change of a secret.
---@param old Release
---@param new Release
---@param name string
---@return boolean
function written.passes(old, new, name)
  local before, after = old.processes[name], new.processes[name]
  return written.is_kept_by(before) and written.is_kept_by(after) and before.config == after.config
    and (before.plainImage or before.image) == (after.plainImage or after.image) and fits_same_hosts(before, after)
end

--- Whether the instance remains on a host that is drained or lost, because no other host has its data.
---@param round Round
---@param instance InstanceState
---@param count integer The instances that its process should have.
---@return boolean
function written.stays(round, instance, count)
  if not written.has_data(instance) then return false end
  return not instance.lost or count == 1 and round.hosts[instance.host] ~= nil and not round:reached(instance.lost + reboot_ms)
end

--- What remains of an instance with files while it does not run. Its host keeps the files for this entry.
---@param instance InstanceState
---@return InstanceState
function written.parked_copy(instance)
  local files = assert(instance.files)
  return { process = instance.process, release = instance.release, index = instance.index, host = instance.host, since = instance.since,
    reason = instance.reason, hostname_stem = instance.hostname_stem,
    files = { id = files.id, run = files.run, from = files.from, written = files.written } }
end

--- The names of the parked instances whose files an instance of the goal can take. Those with data come first.
---@param round Round
---@param app AppState
---@param goal Goal
---@return string[]
function written.waiting(round, app, goal)
  local found = {}
  for _, name in ipairs(func.keys(app.parked or {})) do
    local parked = app.parked[name]
    local host, home = round:host(parked.host), app.volumes[goal.program.volumes[1] or '']
    local fits = parked.process == goal.name and host.alive and not host.stopped and (home or host.name) == host.name
      and written.passes(releases.spec(app, parked.release), goal.spec, goal.name)
    if fits then table.insert(found, written.has_data(parked) and 1 or #found + 1, name) end
  end
  return found
end

--- Whether the parked instance has not ended yet. Two containers cannot have its files at once.
---@param app AppState
---@param name string
---@param id string
---@return boolean
function written.is_in_use(app, name, id) return ((app.instances[name] or {}).files or {}).id == id end

--- Takes a parked instance off the list, and returns the files of its successor.
---@param round Round
---@param app AppState
---@param name string
---@return KeptFiles
function written.inherit(round, app, name)
  local files = assert(app.parked[name].files)
  local from = table.move(files.from or {}, 1, most_formers - 1, 2, { { process = name, id = files.id } })
  app.parked[name] = nil
  return { id = ('%.0f'):format(round.now), run = 0, from = from, written = files.written }
end

--- Among the instances of the process that lack the volume, the one whose files are most worth keeping.
---@param app AppState
---@param process string
---@param volume string
---@return string?
local function best_source(app, process, volume)
  local best
  for _, name in ipairs(func.keys(app.instances)) do
    local instance = app.instances[name]
    local is_fit = instance.process == process and instance.files and instance.was_ready and not (instance.leaving or instance.lost)
      and not volumes.shared({ volumes = { volume } }, releases.spec(app, instance.release).processes[process])[1]
    if is_fit and (not best or written.has_data(instance) and not written.has_data(app.instances[best])) then best = name end
  end
  return best
end

--- By the name of a new volume of the release: the instance whose written files become its first content.
---@param app AppState
---@param spec Release
---@return table<string, string>
function written.sources(app, spec)
  ---@type Release?
  local old = releases.spec(app, app.release)
  local found, users, used = {}, {}, volumes.users(old)
  for name, process in pairs(old and spec.processes or {}) do
    for _, volume in ipairs(process.volumes) do
      -- A volume that a failed release has got lacks the later writes, so it is filled again.
      local is_new = not used[volume] and (not app.volumes[volume] or (app.identities[volume] or {}).first_files)
      local before = assert(old).processes[name]
      -- Another process could start first, and mount it at another path.
      found[volume] = is_new and not users[volume] and before and fits_same_hosts(before, process) and best_source(app, name, volume) or nil
      users[volume] = true
    end
  end
  return found
end

--- Whether a volume of the program is to get the files of an instance that has not ended yet. Returns its name.
---@param app AppState
---@param program Mounts
---@return string?
function written.awaited(app, program)
  for _, volume in ipairs(program.volumes or {}) do
    local source = (app.identities[volume] or {}).first_files
    if source and written.is_in_use(app, source.process, source.id) then return source.process end
  end
  return nil
end

--- The key `fill-volumes` of the process config.
---@param app AppState
---@param program Mounts
---@return table<string, { process: string, id: string, image: string }>?
function written.fillings(app, program)
  local found = {}
  for _, volume in ipairs(program.volumes or {}) do
    local source = (app.identities[volume] or {}).first_files
    found[volume] = source and { process = source.process, id = source.id, image = source.image }
  end
  return next(found) and found or nil
end

--- Whether a successor in the release gets the files of the instance.
---@param app AppState
---@param spec Release
---@param instance InstanceState
---@return boolean
local function is_succeeded(app, spec, instance)
  return instance.files ~= nil and not instance.lost and written.passes(releases.spec(app, instance.release), spec, instance.process)
end

--- The instances of a stopped app count too, because they return at its start.
---@param app AppState
---@param process string
---@return integer
function written.count_with_data(app, process)
  local all = func.values(app.halt and app.parked or app.instances)
  return #func.filter(all, function(each) return each.process == process and written.has_data(each) end)
end

--- Whether more instances of the process have data than the number that remains. The others end first.
---@param app AppState
---@param process string
---@param count integer
---@return boolean
local function exceeds(app, process, count)
  return written.count_with_data(app, process) > count
end

--- Whether the release ends the instance, and gives its files neither to a successor nor to a volume.
---@param app AppState
---@param spec Release
---@param name string
---@return boolean
local function is_discarded_by(app, spec, name)
  local instance = app.instances[name]
  local process = spec.processes[instance.process]
  if process and not process.autoscale and process.instances and exceeds(app, instance.process, process.instances) then return true end
  if is_succeeded(app, spec, instance) then return false end
  for _, source in pairs(written.sources(app, spec)) do
    if source == name then return false end
  end
  return not releases.alike(releases.spec(app, instance.release), spec, instance.process)
end

--- Names data that no check could foresee: the first of an old instance, or the writes to the volume of a failed release.
---@param app AppState
---@param update UpdateState
---@return string?
local function stranded_text(app, update)
  local spec, found, is_source = releases.spec(app, update.release), nil, {}
  for _, identity in pairs(app.identities) do is_source[(identity.first_files or {}).process or ''] = true end
  for _, name in ipairs(func.keys(app.instances)) do
    local instance = app.instances[name]
    local is_new = instance.release == update.release and not instance.kind
    for _, volume in ipairs(is_new and instance.was_ready and spec.processes[instance.process].volumes or {}) do
      local source = (app.identities[volume] or {}).first_files
      if source then source.served = true end
      local text = 'What r%d has written stays in the volume "%s", which the former release lacks. To get it: stellwerk volumes export %s/%s FILE'
      found = source and update.failure and text:format(update.release, volume, app.name, volume) or found
    end
    local is_unasked = not (is_new or is_source[name] or update.failure or update.may_discard) and instance.leaving
      and (instance.files or {}).written == 'data'
    if is_unasked and ((update.blank or {})[instance.process] or is_discarded_by(app, spec, name)) then
      local text = '%s.%d on %s has written data during the update, which its successor lacks. To get it: stellwerk apps files %s'
      found = text:format(instance.process, instance.index, instance.host, app.name)
    end
  end
  return found
end

--- Creates the new volumes of an update on the hosts that have their files, and forgets what an ended update has left.
---@param round Round
---@param app AppState
function written.step(round, app)
  ---@type UpdateState?
  local update = releases.update(app)
  if not update then
    app.parked = nil
    for volume in pairs(volumes.users(releases.spec(app, app.release))) do (app.identities[volume] or {}).first_files = nil end
    return
  end
  update.stranded = stranded_text(app, update) or update.stranded
  if not (update.failure or update.saving) then
    for volume, name in pairs(written.sources(app, releases.spec(app, update.release))) do
      local instance, known = app.instances[name], (app.identities[volume] or {}).first_files
      if not known or known.update ~= update.id then
        local image = releases.spec(app, instance.release).processes[instance.process].image
        local identity = volumes.assign(round, app, volume, round:host(instance.host), known and 'empty' or 'create')
        identity.first_files = { process = name, id = assert(instance.files).id, image = image, update = update.id }
      end
    end
  end
end

--- For a plan: the volumes that lose the writes of a failed release when they are filled again.
---@param app AppState
---@param spec Release
---@return string[]
function written.doubts(app, spec)
  local found, sources = {}, written.sources(app, spec)
  for _, volume in ipairs(func.keys(sources)) do
    local text = 'The volume "%s" has the writes of a failed release, and gets the present files of %s in their place. To save them first: '
      .. 'stellwerk volumes export %s/%s FILE'
    local is_served = ((app.identities[volume] or {}).first_files or {}).served
    found[#found + 1] = is_served and text:format(volume, app.instances[sources[volume]].process, app.name, volume) or nil
  end
  return found
end

--- For a plan, by `PROCESS.INDEX`: `kept` if a successor gets the files of the instance, or the new volumes that get a part.
---@param app AppState
---@param spec Release
---@return table<string, 'kept'|string[]>?
function written.fates(app, spec)
  local found = {}
  local function key_of(instance) return ('%s.%d'):format(instance.process, instance.index) end
  for volume, name in pairs(written.sources(app, spec)) do
    local key = key_of(app.instances[name])
    found[key] = found[key] or {}
    table.insert(found[key], volume)
  end
  for _, instance in pairs(app.instances) do
    if is_succeeded(app, spec, instance) then found[key_of(instance)] = 'kept' end
  end
  return next(found) and found or nil
end

--- Refuses an action without `discardFiles` that would end an instance with data.
---@param app AppState
---@param button table<string, any>
---@param is_ended fun(instance: InstanceState, name: string): any
---@return Answer?
function written.refusal(app, button, is_ended)
  local found = {}
  for _, instances in ipairs(button.discardFiles ~= true and { app.parked or {}, app.instances } or {}) do
    for name, instance in pairs(instances) do
      if written.has_data(instance) and is_ended(instance, name) then found[('%s.%d on %s'):format(instance.process, instance.index, instance.host)] = true end
    end
  end
  local text = 'This would discard what looks like data outside the volumes of %s. See stellwerk status %s.\n'
    .. 'To consent, repeat the command with --yes, or add "discardFiles": true to the action.'
  return next(found) and { code = 'needs-consent', error = text:format(table.concat(func.keys(found), ', '), app.name) } or nil
end

--- `written.refusal` for the start of a release.
---@param app AppState
---@param button table<string, any>
---@param spec Release
---@return Answer?
function written.release_refusal(app, button, spec)
  local update = releases.update(app)
  for volume, identity in pairs(update and button.action == 'deploy' and spec ~= releases.spec(app, update.release) and app.identities or {}) do
    -- The former instances would return meanwhile, and the data would then be in two places.
    if identity.first_files and identity.first_files.update == update.id then
      local text = 'r%d is moving files into the volume "%s". Deploy again when it has ended.'
      return { code = 'busy', error = text:format(update.release, volume), retry = true }
    end
  end
  return written.refusal(app, button, function(instance, name) return app.instances[name] == instance and is_discarded_by(app, spec, name) end)
end

--- `written.refusal` for the action `scale`.
---@param app AppState
---@param button table<string, any>
---@param process ReleaseProcess
---@return Answer?
function written.scale_refusal(app, button, process)
  local count = button.instances == 'auto' and (process.instances or 1) or button.instances
  if type(count) ~= 'number' or count < 0 then return nil end
  return written.refusal(app, button, function(instance)
    return instance.process == button.process and exceeds(app, instance.process, count)
  end)
end

return written
