--- Renames and removes volumes in the state. The command then asks the keepers to do the same with the folders.
-- A release that still has the old name must not get an empty volume instead, so the state remembers these names:
-- `app.renamed` has the new name of each, and `app.dropped` the last release from before its removal.
local func = require 'stellwerk/func'
local instances = require 'stellwerk/apps/instances'
local releases = require 'stellwerk/apps/releases'
local stored = require 'stellwerk/apps/stored'
local volumes = require 'stellwerk/apps/volumes'
local naming = {}

--- `NamingAction` of src/apps/model/api.ts.
---@class NamingButton
---@field volume? any
---@field to? any
---@field host? any

---@param text string
---@param ... any
---@return Answer answer
local function refusal(text, ...) return { error = text:format(...) } end

---@param value any
---@return boolean
local function is_name(value)
  return type(value) == 'string' and #value <= 32 and value:find '^[%l%d][%l%d-]*$' ~= nil and not value:find '%-$'
end

--- Sets a key of a table that the state omits while it is empty.
---@param app AppState
---@param field 'renamed'|'dropped'
---@param name string
---@param value string|integer|nil
local function note(app, field, name, value)
  local names = app[field] or {}
  names[name] = value
  app[field] = next(names) and names or nil
end

--- Why the release cannot get one of its volumes, or nil.
---@param app AppState
---@param spec Release
---@param number? integer Of a kept release.
---@return string?
function naming.problem(app, spec, number)
  for _, name in ipairs(func.keys(volumes.users(spec))) do
    local to, last = (app.renamed or {})[name], (app.dropped or {})[name]
    if not app.volumes[name] and app.volumes[to or ''] then
      return ('The release uses the volume "%s", which is now called "%s". Use that name, or run: stellwerk volume rename %s/%s %s')
        :format(name, to, app.name, to, name)
    elseif not app.volumes[name] and number and last and number <= last then
      return ('r%d uses the volume "%s", which was removed. To get it back: stellwerk volume remove %s/%s --undo'):format(number, name, app.name, name)
    end
  end
  return nil
end

--- Why the folder of the volume cannot get another name now, or nil.
---@param round Round
---@param app AppState
---@param name string
---@return string?
local function obstacle(round, app, name)
  local identity = app.identities[name]
  local run = instances.holder(app, { volumes = { name } }, function(instance) return instance.kind ~= nil end)
  if identity.away then return ('is on %s, which is lost'):format(identity.host) end
  if identity.moving or identity.claim then return 'is being created, moved or restored. Try again when that has ended' end
  if run then return ('is in use by %s. Try again when that has ended'):format(instances.name(run)) end
  return not stored.keeper(round:host(identity.host)) and ('is on %s, whose keeper does not run. See stellwerk doctor there'):format(identity.host) or nil
end

--- The users of the volume stop. The new name counts as missing until the keeper has renamed the folder.
---@param round Round
---@param app AppState
---@param button NamingButton
---@return Answer answer
function naming.rename(round, app, button)
  local name, to = button.volume, button.to
  if type(name) ~= 'string' or not is_name(to) then return refusal('The name of a volume has up to 32 lower-case letters, digits and inner dashes.') end
  if not app.volumes[name] and (app.renamed or {})[name] == to and app.volumes[to] then return { host = app.volumes[to] } end
  if not app.volumes[name] then return refusal('%s has no volume "%s".', app.name, name) end
  if app.volumes[to] then return refusal('%s has a volume "%s" already.', app.name, to) end
  if app.removing or releases.update(app) then return refusal('%s is being deployed or removed. Try again when that has ended.', app.name) end
  local identity = app.identities[name]
  local problem = obstacle(round, app, name) or identity.lost and 'is lost. See stellwerk status'
  if problem then return refusal('The volume "%s" %s.', name, problem) end
  for _, host in ipairs(round.host_list) do
    if volumes.copy_on(host, app, to) or stored.on(host, app, to).snapshots ~= '' then
      return refusal('%s has data under the name "%s". To remove it: stellwerk volume remove %s/%s', host.name, to, app.name, to)
    end
  end

  for _, instance in pairs(app.instances) do
    if volumes.shared({ volumes = { name } }, instances.program(app, instance))[1] then instances.retire(round, app, instance) end
  end
  app.volumes[to], app.identities[to], app.volumes[name], app.identities[name] = identity.host, identity, nil, nil
  identity.lost = 'missing'
  for earlier, present in pairs(app.renamed or {}) do app.renamed[earlier] = present == name and to or present end
  note(app, 'renamed', name, to)
  note(app, 'renamed', to, nil)
  round:note(app, ('the volume "%s" is now called "%s"'):format(name, to))
  return { host = identity.host }
end

--- Forgets a volume that nothing uses. For the former name of a volume, it lets new releases use that name again.
---@param round Round
---@param app AppState
---@param button NamingButton
---@return Answer answer
function naming.remove(round, app, button)
  ---@type any, UpdateState?
  local name, update = button.volume, releases.update(app)
  if type(name) ~= 'string' or #name > 64 then return refusal('volume must be the name of a volume.') end
  if app.removing then return refusal('%s is being removed. Try again when that is complete.', app.name) end
  for _, number in pairs { serving = app.release, coming = update and update.release } do
    local user = volumes.users(releases.spec(app, number))[name]
    if user then return refusal('%s of r%d uses the volume "%s". Deploy a release without it first.', user, number, name) end
  end
  if instances.holder(app, { volumes = { name } }) then return { error = ('The volume "%s" is still in use.'):format(name), retry = true } end
  local problem = app.volumes[name] and round.hosts[app.volumes[name]] and obstacle(round, app, name)
  if problem then return refusal('The volume "%s" %s.', name, problem) end
  local to = not app.volumes[name] and (app.renamed or {})[name]
  if to and (app.identities[to] or {}).lost then
    return refusal('The folder may still have this name. Complete the change: stellwerk volume rename %s/%s %s', app.name, name, to)
  end

  for _, each in ipairs(func.keys(app.renamed or {})) do
    if each == name or app.renamed[each] == name then
      note(app, 'dropped', each, app.numbered)
      note(app, 'renamed', each, nil)
    end
  end
  app.volumes[name], app.identities[name] = nil, nil
  note(app, 'dropped', name, app.numbered)
  round:note(app, ('the volume "%s" is removed'):format(name))
  return {}
end

--- Makes the folder that a keeper has brought back a volume of the app again.
---@param round Round
---@param app AppState
---@param button NamingButton
---@return Answer answer
function naming.reinstate(round, app, button)
  local name, host = button.volume, round.hosts[button.host or '']
  if type(name) ~= 'string' or not host then return refusal('volume and host must name a volume and its host.') end
  if app.removing then return refusal('%s is being removed. Try again when that is complete.', app.name) end
  if app.volumes[name] == host.name then return {} end
  if app.volumes[name] then return refusal('%s has a new volume "%s" on %s.', app.name, name, app.volumes[name]) end
  local copy = volumes.copy_on(host, app, name)
  if not (copy and volumes.has_files(copy)) then return { error = ('%s does not report the volume "%s".'):format(host.name, name), retry = true } end
  volumes.assign(round, app, name, host, 'keep', copy.id)
  note(app, 'dropped', name, nil)
  round:note(app, ('the volume "%s" is back on %s'):format(name, host.name))
  return {}
end

return naming
