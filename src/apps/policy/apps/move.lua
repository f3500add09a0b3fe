--- The action `move`: the operator names the host on which volumes continue, and with which data.
local func = require 'stellwerk/func'
local instances = require 'stellwerk/apps/instances'
local place = require 'stellwerk/apps/place'
local releases = require 'stellwerk/apps/releases'
local sharing = require 'stellwerk/apps/sharing'
local volumes = require 'stellwerk/apps/volumes'
local move = {}

---@class MoveButton
---@field process? string A process, or a volume.
---@field host? string
---@field data? 'copy'|'empty'|'any' Accepts doubtful copies, starts empty, or starts empty only where there is no copy.
---@field careful? boolean Refuses to leave the data behind on a living host.

--- The programs that have the volumes, and all that share any with them. A volume that no serving program uses stands for itself.
---@param app table
---@param name any
---@return table?
local function program_named(app, name)
  local spec = releases.spec(app, app.release)
  local user = spec and (spec.processes[name] and name or volumes.users(spec)[name] or name)
  local program = spec and (spec.processes[user] or (spec.jobs[user] or {}).volumes and spec.jobs[user])
  return program and sharing.group(spec, program) or app.volumes[name] and { volumes = { name }, image = '', labels = {}, memory = 0, cpu = 0 } or nil
end

--- Whether a release of the running update combines one of these volumes with others. The move would separate them.
---@param app table
---@param program table
---@return boolean
local function is_regrouped(app, program)
  local update = releases.update(app)
  for _, number in ipairs(update and { update.release, update.from } or {}) do
    if #sharing.group(releases.spec(app, number), program).volumes > #program.volumes then return true end
  end
  return false
end

--- Why the copy on another host may lack writes of the volume, or nil.
---@param round table
---@param app table
---@param name string
---@param host table
---@param copy Copy
---@return string?
local function doubt_about(round, app, name, host, copy)
  ---@type Identity
  local identity = app.identities[name]
  if copy.id and copy.id ~= identity.id then return 'belongs to another volume of that name' end
  if copy.id and copy.generation < identity.generation then
    return ('is outdated: it has generation %d, and the volume has reached %d'):format(copy.generation, identity.generation)
  end
  if host.name == identity.host and volumes.is_reset(identity, copy) then return 'is outdated: the volume was used later than this copy' end
  if host.name == identity.host then return identity.rival and ('is older than the copy on %s'):format(identity.rival) end
  if not copy.id and (copy.born or 0) < identity.since then return 'has no record, and may be outdated' end
  if identity.lost or identity.away then return nil end
  if instances.holder(app, { volumes = { name } }) then return ('is outdated: the volume is still in use on %s'):format(identity.host) end
  local original = volumes.copy_on(round:host(identity.host), app, name)
  local is_current = original and original.used and (copy.used or copy.born or 0) >= original.used
  return not is_current and ('is outdated: %s has used the volume since the copy was made'):format(identity.host) or nil
end

--- Returns the claim for one volume and a sentence about it, or nil and a refusal.
---@param round table
---@param app table
---@param name string
---@param host table
---@param button MoveButton
---@return Claim? claim
---@return string text
local function decide(round, app, name, host, button)
  ---@type Identity
  local identity = app.identities[name]
  local copy = volumes.copy_on(host, app, name)
  if volumes.cannot_check(host) and button.data == 'empty' then return nil, ('Upgrade %s to use --empty there.'):format(host.name) end
  if copy and volumes.has_files(copy) and button.data ~= 'empty' then
    local doubt = doubt_about(round, app, name, host, copy)
    if doubt and not button.data then
      return nil, ('The copy of the volume "%s" on %s %s. Replace it while the process is stopped. To use it anyway, add --use-copy.')
        :format(name, host.name, doubt)
    end
    local loss = (doubt or identity.lost or identity.away) and ' Writes since the time of that copy are not in it.' or ''
    return 'keep', ('The volume "%s" continues with the copy on %s.%s'):format(name, host.name, loss)
  end
  local is_expected = button.data == 'copy' or host.name == identity.host or copy and copy.state == 'missing'
  if button.data ~= 'empty' and button.data ~= 'any' and is_expected and not volumes.cannot_check(host) then
    return nil, ('%s has no data for the volume "%s". Mount its disk or restore it there, or add --empty.'):format(host.name, name)
  end
  if button.careful and not identity.lost and not identity.away then
    return nil, ('%s is alive and has the volume "%s". On %s, %s would start without this data; if you want that, add --force')
      :format(identity.host, name, host.name, button.process)
  end
  if volumes.cannot_check(host) then return 'adopt', ('%s has an older version, which uses any folder "%s" that it finds.'):format(host.name, name) end
  local aside = volumes.has_files(copy) and ' The files there are kept as an old copy.' or ''
  return 'empty', ('The volume "%s" starts empty on %s.%s'):format(name, host.name, aside)
end

--- Makes all hosts read their volumes again, so that the next `move` sees what the operator has just copied.
---@param round table
---@param app table
---@return table answer
function move.survey(round, app)
  app.survey = round:mark()
  return {}
end

---@param round table
---@param app table
---@param button MoveButton
---@return table answer
function move.apply(round, app, button)
  local program, host = program_named(app, button.process or ''), round.hosts[button.host or '']
  if not program then return { error = ('%s has no process or volume %s.'):format(app.name, tostring(button.process)) } end
  local home = place.home(app, program)
  if not home then return { error = ('%s has no volume. To move it, drain its host.'):format(button.process) } end
  if not host then return { error = ('There is no host %s.'):format(tostring(button.host)) } end
  if app.survey and not instances.is_applied(round, app.survey) then return { error = 'The hosts are reading their volumes.', retry = true } end

  local names = func.filter(program.volumes, function(name) return app.volumes[name] ~= nil end)
  local affected = func.filter(names, function(name) return app.volumes[name] ~= host.name or app.identities[name].lost or app.identities[name].snapshot end)
  if #affected == 0 and button.data ~= 'empty' then return {} end
  if host.name ~= home and is_regrouped(app, program) then
    return { error = 'A deployment is changing which volumes belong together. Try again when it has ended.' }
  end
  local obstacle = host.name ~= home and place.obstacle({ name = app.name, volumes = {}, identities = {} }, program, host)
    or not (host.facts and host.facts.instances) and 'it does not report its volumes'
  if obstacle then return { error = ('%s cannot take it: %s.'):format(host.name, obstacle) } end

  local claims, notes = {}, {}
  for _, name in ipairs(#affected > 0 and affected or names) do
    claims[name], notes[#notes + 1] = decide(round, app, name, host, button)
    if not claims[name] then return { error = notes[#notes] } end
  end
  for name, claim in pairs(claims) do volumes.assign(round, app, name, host, claim) end
  if host.name ~= home then notes[#notes + 1] = ('The data on %s is neither copied nor deleted.'):format(home) end
  app.survey = nil
  return { note = table.concat(notes, ' ') }
end

return move
