--- The action `move`: the operator names the host on which volumes continue, and with which data.
local copies = require 'stellwerk/apps/copies'
local damage = require 'stellwerk/apps/damage'
local func = require 'stellwerk/func'
local instances = require 'stellwerk/apps/instances'
local place = require 'stellwerk/apps/place'
local promote = require 'stellwerk/apps/promote'
local releases = require 'stellwerk/apps/releases'
local sharing = require 'stellwerk/apps/sharing'
local silence = require 'stellwerk/apps/silence'
local stored = require 'stellwerk/apps/stored'
local transfer = require 'stellwerk/apps/transfer'
local volumes = require 'stellwerk/apps/volumes'
local writers = require 'stellwerk/apps/writers'
local move = {}

---@class MoveButton
---@field process? string A process, or a volume.
---@field host? string Absent: the scheduler chooses.
---@field data? 'copy'|'empty'|'any' Accepts doubtful or damaged copies, starts empty, or starts empty only where there is no copy.
---@field careful? boolean Refuses to leave the data behind on a living host.
---@field lossless? boolean Refuses to continue a lost volume with a copy.
---@field off? any The lost hosts that the operator has confirmed to be off.
---@field waitMs? any How long the move may wait for the runs that have the volumes.

--- The programs that have the volumes, and all that share any with them. A volume that no serving program uses stands for itself.
---@param app AppState
---@param name any
---@return Group?
local function program_named(app, name)
  ---@type Release?
  local spec = releases.spec(app, app.release)
  local user = spec and (spec.processes[name] and name or volumes.users(spec)[name] or name)
  local program = spec and (spec.processes[user] or (spec.jobs[user] or {}).volumes and spec.jobs[user])
  return spec and program and sharing.group(spec, program)
    or app.volumes[name] and { volumes = { name }, image = '', labels = {}, memory = 0, cpu = 0 } or nil
end

--- Whether a release of the running update combines one of these volumes with others. The move would separate them.
---@param app AppState
---@param program Group
---@return boolean
local function is_regrouped(app, program)
  ---@type UpdateState?
  local update = releases.update(app)
  for _, number in ipairs(update and { update.release, update.from } or {}) do
    if #sharing.group(releases.spec(app, number), program).volumes > #program.volumes then return true end
  end
  return false
end

--- Why the copy on another host may lack writes of the volume, or nil.
---@param round Round
---@param app AppState
---@param name string
---@param host Host
---@param copy VolumeCopy
---@return string?
local function doubt_about(round, app, name, host, copy)
  local identity = app.identities[name]
  if copy.id and copy.id ~= identity.id then return 'belongs to another volume of that name' end
  if copy.id and copy.generation < identity.generation then
    return ('is outdated: it has generation %d, and the volume has reached %d'):format(copy.generation, identity.generation)
  end
  if host.name == identity.host and identity.unchecked then return 'may be outdated: no copy has confirmed it since the boot' end
  if host.name == identity.host and volumes.is_reset(identity, copy) then return 'is outdated: the volume was used later than this copy' end
  if host.name == identity.host then return identity.rival and ('is older than the copy on %s'):format(identity.rival) end
  if not copy.id and (copy.born or 0) < identity.since then return 'has no record, and may be outdated' end
  if identity.lost or identity.away then return nil end
  if instances.holder(app, { volumes = { name } }) then return ('is outdated: the volume is still in use on %s'):format(identity.host) end
  local original = volumes.copy_on(round:host(identity.host), app, name)
  local is_current = original and original.used and (copy.used or copy.born or 0) >= original.used
  return not is_current and ('is outdated: %s has used the volume since the copy was made'):format(identity.host) or nil
end

---@param host Host
---@return string
local function unmounted_text(host) return ('The pool of %s is not mounted. For its repair, see stellwerk status.'):format(host.name) end

--- Returns the claim for one volume and a sentence about it, or nil and a refusal.
---@param round Round
---@param app AppState
---@param name string
---@param host Host
---@param button MoveButton
---@return Claim? claim
---@return string text
local function decide(round, app, name, host, button)
  local identity = app.identities[name]
  local copy = volumes.copy_on(host, app, name)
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
  if button.data ~= 'empty' and button.data ~= 'any' and is_expected then
    return nil, ('%s has no data for the volume "%s". See stellwerk status, or add --empty to give it up.'):format(host.name, name)
  end
  if button.careful and not identity.lost and not identity.away then
    return nil, ('%s is alive and has the volume "%s". On %s, %s would start without this data; if you want that, add --force')
      :format(identity.host, name, host.name, button.process)
  end
  local aside = volumes.has_files(copy) and ' The files there are kept as an old copy.' or ''
  return 'empty', ('The volume "%s" starts empty on %s.%s'):format(name, host.name, aside)
end

--- Whether the operator has put a usable folder for each volume on the host.
---@param round Round
---@param app AppState
---@param names string[]
---@param host Host
---@param button MoveButton
---@return boolean
local function has_folders(round, app, names, host, button)
  for _, name in ipairs(names) do
    local copy = volumes.copy_on(host, app, name)
    if not (copy and volumes.has_files(copy)) then return false end
    if not button.data and doubt_about(round, app, name, host, copy) then return false end
  end
  return true
end

--- The host with the newest copy of lost volumes. For others, the best one that can take them, with a copy if possible.
---@param round Round
---@param app AppState
---@param program Group
---@param names string[]
---@param is_lost boolean
---@return Host? host
---@return string? refusal
local function choose_host(round, app, program, names, is_lost)
  local copied = func.filter(names, function(name) return stored.wanted_copies(stored.spec(app), name) > 0 end)
  local newest = copies.newest(round, app, program, copied[1] and copied or names, is_lost)
  local home = round:host(app.volumes[names[1]])
  if is_lost and not newest and stored.is_unmounted(home) then return nil, unmounted_text(home) end
  if is_lost then
    return newest and newest.host, ('No host that can take it has a copy of the volume "%s". For the other ways, see stellwerk status.'):format(names[1])
  end
  local moving, best, reasons = app.identities[names[1]].moving, nil, {}
  if moving then return round:host(moving.to) end
  local hindrance = transfer.obstacle(round, app, names)
  if hindrance then return nil, ('The data cannot be sent: %s.'):format(hindrance) end
  if newest and newest.host.name ~= app.volumes[names[1]] then return newest.host end
  for _, host in ipairs(round.host_list) do
    local obstacle = host.name ~= app.volumes[names[1]] and (promote.obstacle(app, program, host) or '')
    if obstacle == '' and (not best or host.free_memory > best.free_memory) then best = host end
    reasons[#reasons + 1] = obstacle and ('%s: %s'):format(host.name, obstacle) or nil
  end
  return best, reasons[1] and ('No other host can take it (%s).'):format(table.concat(reasons, '; ')) or 'There is no other host.'
end

---@param round Round
---@param app AppState
---@param host Host
---@param claims table<string, Claim>
local function assign_all(round, app, host, claims)
  for name, claim in pairs(claims) do
    local before = app.identities[name]
    volumes.assign(round, app, name, host, claim)
    if before and (before.lost or before.away) then volumes.note_gap(round, app, name, before) end
  end
end

--- Continues lost volumes with the copies that the host has received. Returns nil if it has none.
---@param round Round
---@param app AppState
---@param program Group
---@param names string[]
---@param host Host
---@param button MoveButton
---@return Answer? answer
local function from_copies(round, app, program, names, host, button)
  local copied = func.filter(names, function(name) return copies.on(app, { name }, host, true) ~= nil end)
  local recovery = copied[1] and copies.on(app, copied, host, true)
  if not recovery then
    local has_files = volumes.has_files(volumes.copy_on(host, app, names[1]))
    local newest = button.careful and not button.data and not has_files and copies.newest(round, app, program, names, true)
    local text = '%s has no copy of the volume "%s", but %s has. Omit the host to continue there.'
    return newest and { code = 'not-found', error = text:format(host.name, names[1], newest.host.name) } or nil
  end
  if recovery.is_damaged and not button.data then
    local sound = copies.newest(round, app, program, copied)
    local way = sound and ('Omit the host to continue with the copy on %s.'):format(sound.host.name)
      or 'No host that can take it has a sound one. For the files, see stellwerk status.'
    local text = 'The copy of the volume "%s" on %s is damaged. %s To use the damaged copy, add --use-copy.'
    return { code = 'needs-consent', error = text:format(table.concat(copied, '", "'), host.name, way) }
  end
  if recovery.is_outdated and not button.data then
    local text = 'The copy of the volume "%s" on %s is %s. To use it anyway, add --use-copy.'
    local age = app.identities[copied[1]].ahead and 'not the one with the latest writes' or 'from before its last move or restore'
    return { code = 'needs-consent', error = text:format(copied[1], host.name, age) }
  end
  local claims, notes, is_whole = {}, {}, copies.is_whole(round, app, copied[1], recovery)
  for _, name in ipairs(names) do
    if recovery.snapshots[name] and app.identities[name].log and not recovery.is_outdated then
      local rest = is_whole and 'No commit is missing.' or 'That host may not have received the commits since the time of its copy.'
      notes[#notes + 1] = ('The volume "%s" continues with the copy and the log on %s. %s'):format(name, host.name, rest)
    elseif recovery.snapshots[name] then
      notes[#notes + 1] = ('The volume "%s" continues with the copy on %s. Writes since the time of that copy are not in it.'):format(name, host.name)
    else
      claims[name], notes[#notes + 1] = decide(round, app, name, host, button.data and button or { data = 'copy' })
      if not claims[name] and not volumes.has_files(volumes.copy_on(host, app, name)) then
        local text = '%s has no data for the volume "%s". To start it empty and use the copies of the others, add --use-copy --empty.'
        return { code = 'needs-consent', error = text:format(host.name, name) }
      end
      if not claims[name] then return { code = 'needs-consent', error = notes[#notes] } end
    end
  end
  -- The former server cannot commit without the host that has its whole log.
  local danger = writers.refusal(app, func.filter(names, function(name) return not (is_whole and name == copied[1]) end), button.off)
  if danger then return danger end
  if recovery.is_damaged then notes[#notes + 1] = 'That copy is damaged. For the files, see stellwerk status.' end
  copies.recover(round, app, copied, recovery)
  assign_all(round, app, host, claims)
  return { note = table.concat(notes, ' '), host = host.name, dataUpTo = not is_whole and recovery.at or nil }
end

--- The refusal to start a lost volume empty while another host has its copy, even one that cannot take it now.
---@param round Round
---@param app AppState
---@param program Group
---@param name string
---@param host Host
---@return Answer? answer
local function copy_elsewhere(round, app, program, name, host)
  for _, other in ipairs(round.host_list) do
    if other.name ~= host.name and copies.on(app, { name }, other, true) then
      local obstacle = promote.obstacle(app, program, other)
      local way = obstacle and ('First correct why it cannot take the programs (%s), and then name'):format(obstacle) or 'Name'
      local text = '%s has no copy of the volume "%s", but %s has. %s that host. To give the copy up, add --empty.'
      return { code = 'needs-consent', error = text:format(host.name, name, other.name, way) }
    end
  end
  return nil
end

---@param button MoveButton
---@return number?
local function patience_of(button) return type(button.waitMs) == 'number' and button.waitMs or nil end

--- The answer if the volumes are on their way already. A move to their present host cancels that.
---@param round Round
---@param app AppState
---@param names string[]
---@param host Host
---@param button MoveButton
---@return Answer? answer
local function while_moving(round, app, names, host, button)
  local moving = app.identities[names[1]].moving
  if not moving then return nil end
  if button.data or host.name ~= moving.to and host.name ~= moving.from then
    return { code = 'busy', error = ('The volume "%s" is moving to %s. To cancel that, move it to %s.'):format(names[1], moving.to, moving.from) }
  end
  if host.name == moving.to then
    for _, name in ipairs(names) do
      local own = app.identities[name].moving
      if own then own.patience = patience_of(button) or own.patience end
    end
    return { host = host.name, moving = names }
  end
  if moving.done then return { code = 'busy', error = ('The move to %s is ending.'):format(moving.to), retry = true } end
  transfer.cancel(round, app, names, 'the move was cancelled')
  return { note = ('The move to %s is cancelled.'):format(moving.to) }
end

--- Makes all hosts read their volumes again, so that the next `move` sees what the operator has just copied.
---@param round Round
---@param app AppState
---@return Answer answer
function move.survey(round, app)
  app.survey = round:mark()
  return {}
end

---@param round Round
---@param app AppState
---@param button MoveButton
---@return Answer answer
function move.apply(round, app, button)
  ---@type Group?, Host?
  local program, host = program_named(app, button.process or ''), round.hosts[button.host or '']
  if not program then return { code = 'not-found', error = ('%s has no process or volume %s.'):format(app.name, tostring(button.process)) } end
  local home = place.home(app, program)
  if not home then return { code = 'not-found', error = ('%s has no volume. To move it, drain its host.'):format(button.process) } end
  if button.host and not host then return { code = 'not-found', error = ('There is no host %s.'):format(tostring(button.host)) } end
  if app.survey and not instances.is_applied(round, app.survey) then return { code = 'busy', error = 'The hosts are reading their volumes.', retry = true } end

  local names = func.filter(program.volumes, function(name) return app.volumes[name] ~= nil end)
  local is_lost = #func.filter(names, function(name) return app.identities[name].lost or app.identities[name].away end) > 0
  local danger = silence.refusal(round, app, names)
  if danger then return danger end
  if is_lost and button.lossless then return { code = 'unavailable', error = 'Its volume is lost. See stellwerk status.' } end
  if is_lost and button.data ~= 'empty' and damage.awaits_copies(round, app, names) then
    return { code = 'busy', error = 'The hosts are reading their copies.', retry = true }
  end
  for _, name in ipairs(is_lost and not button.data and names or {}) do
    local rival = volumes.rival(round, app, name)
    host = host or rival and round:host(rival)
    if rival and host and host.name ~= rival then
      local text = '%s has newer data of the volume "%s" than %s. Name that host. To give its data up, add --use-copy or --empty.'
      return { code = 'needs-consent', error = text:format(rival, name, host.name) }
    end
  end
  local is_named = host ~= nil
  if not host then
    local refusal
    host, refusal = choose_host(round, app, program, names, is_lost)
    if not host then return { code = 'no-place', error = refusal } end
  end
  local answer = while_moving(round, app, names, host, button)
  if answer then return answer end
  if stored.is_unmounted(host) then return { code = 'unavailable', error = unmounted_text(host) } end
  local affected = func.filter(names, function(name) return app.volumes[name] ~= host.name or app.identities[name].lost or app.identities[name].snapshot end)
  if #affected == 0 and button.data ~= 'empty' then return {} end
  if host.name ~= home and is_regrouped(app, program) then
    return { code = 'busy', error = 'A deployment is changing which volumes belong together. Try again when it has ended.' }
  end
  local obstacle = host.name ~= home and place.obstacle({ name = app.name, volumes = {}, identities = {} }, program, host)
    or not (host.facts and host.facts.volumes) and 'it does not report its volumes'
  if obstacle then return { code = 'no-place', error = ('%s cannot take it: %s.'):format(host.name, obstacle) } end

  if button.data ~= 'empty' and stored.keeper(host) and not (is_named and has_folders(round, app, affected, host, button)) then
    if is_lost then
      answer = from_copies(round, app, program, affected, host, button)
    elseif (button.careful or not button.host) and not button.data and host.name ~= home and not transfer.obstacle(round, app, names) then
      transfer.begin(round, app, names, host, { patience = patience_of(button) })
      answer = { host = host.name, moving = names }
    end
    if answer then
      if not answer.error then app.survey = nil end
      return answer
    end
  end
  if not is_named then return { code = 'invalid', error = 'This option needs the name of a host.' } end

  local claims, notes = {}, {}
  for _, name in ipairs(#affected > 0 and affected or names) do
    claims[name], notes[#notes + 1] = decide(round, app, name, host, button)
    if not claims[name] then return { code = 'needs-consent', error = notes[#notes] } end
    local is_unasked = is_lost and claims[name] == 'empty' and button.careful and not button.data
    answer = is_unasked and copy_elsewhere(round, app, program, name, host) or nil
    if answer then return answer end
    -- The operator counts on that copy. The keeper of the host may only be restarting.
    if is_lost and button.data == 'any' and claims[name] == 'empty' and (app.identities[name].copies or {})[host.name] then
      local text = '%s does not report its copy of the volume "%s". See stellwerk status, or give up all data with --empty alone.'
      return { code = 'unavailable', error = text:format(host.name, name) }
    end
  end
  danger = writers.refusal(app, func.keys(claims), button.off)
  if danger then return danger end
  assign_all(round, app, host, claims)
  if host.name ~= home then notes[#notes + 1] = ('The data on %s is neither copied nor deleted.'):format(home) end
  app.survey = nil
  return { note = table.concat(notes, ' ') }
end

return move
