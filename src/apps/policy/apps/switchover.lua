--- `sites switch` in the active site: it copies, stops the app, sends the rest, and then hands the next epoch over.
local entries = require 'stellwerk/apps/entries'
local func = require 'stellwerk/func'
local halt = require 'stellwerk/apps/halt'
local mirror = require 'stellwerk/apps/mirror'
local pairing = require 'stellwerk/apps/pairing'
local releases = require 'stellwerk/apps/releases'
local stored = require 'stellwerk/apps/stored'
local transfer = require 'stellwerk/apps/transfer'
local turns = require 'stellwerk/apps/turns'
local verdict = require 'stellwerk/apps/verdict'
local volumes = require 'stellwerk/apps/volumes'
local switchover = {}

--- An election in either site takes less.
local hindered_ms = 20000
--- For the drain and the last transfer, in addition to the time that the programs get to stop.
local stop_ms = 120000

--- Why the volumes of this site cannot be sent now, or nil.
---@param round Round
---@param app AppState
---@return string?
local function own_obstacle(round, app)
  for name, identity in pairs(app.identities) do
    if identity.moving then return ('The volume "%s" is being moved.'):format(name) end
    local obstacle = transfer.obstacle(round, app, { name }) or identity.obstacle and ('the volume "%s" has no snapshots: %s'):format(name, identity.obstacle)
    if obstacle then return (obstacle:gsub('^the', 'The')) .. '.' end
  end
  for name in pairs(volumes.users(releases.spec(app, app.release))) do
    if not app.volumes[name] and (app.renamed or {})[name] then return ('The volume "%s" has a new name. Deploy with that name first.'):format(name) end
  end
  return not app.release and ('No release of %s serves.'):format(app.name) or nil
end

--- Why the standby cannot take the app, or nil.
---@param round Round
---@param app AppState
---@return string?
local function standby_obstacle(round, app)
  local site, told = app.standby.site, pairing.report(round, app)
  local refusal = pairing.partner(round, site).refusals[app.name]
  if refusal then return refusal end
  if not (told and told.role == 'standby' and told.epoch == app.standby.epoch and not told.handed) then
    return ('The site %s is not heard as the standby.'):format(site)
  end
  if told.ahead then return ('The site %s has a later state than this one. See: stellwerk status %s'):format(site, app.name) end
  return told.obstacle and ('It cannot start in %s: %s'):format(site, told.obstacle)
end

--- From the stop on, decisions raise the turn, which only a leader that knows of the switch overrules.
---@param round Round
---@param switching SwitchState
---@return string? obstacle
local function unaware_hosts(round, switching)
  if switching.phase ~= 'copy' or turns.is_known(round, switching.mark) then return nil end
  return ('These hosts do not apply the schedule: %s.'):format(table.concat((round:behind(switching.mark, 'doors')), ', '))
end

--- Whether the standby would start the release that serves, with its present secrets.
---@param app AppState
---@param told PairFacts
---@return boolean
local function is_mirrored(app, told)
  local theirs = func.filter(told.releases, function(each) return each.number == told.release end)[1]
  return told.has_credentials ~= nil and theirs ~= nil and theirs.origin == mirror.origin(releases.find(app, app.release))
end

--- What the holders have sent in this phase. Nil until they have sent all volumes.
---@param round Round
---@param app AppState
---@param switching SwitchState
---@return table<string, SentFacts>? sent
---@return string? failure
local function sent_by_holders(round, app, switching)
  local found, is_complete = {}, true
  for name, host in pairs(app.volumes) do
    local sent = stored.on(round:host(host), app, name).sent
    found[name] = sent and sent.token == switching.token and sent.phase == switching.phase and sent or nil
    if found[name] and found[name].failure then return nil, ('The volume "%s" could not be sent: %s.'):format(name, found[name].failure) end
    is_complete = is_complete and found[name] ~= nil
  end
  return is_complete and found or nil
end

--- Why the switch cannot wait any longer, or nil.
---@param round Round
---@param app AppState
---@param switching SwitchState
---@param obstacle string?
---@return string?
local function failure_of(round, app, switching, obstacle)
  if switching.phase == 'copy' and app.halt then return ('%s has stopped the app.'):format(app.halt.by) end
  -- A holder reports only one transfer of a volume, so a move would wait for the switch.
  local is_moving = func.filter(func.values(app.identities), function(identity) return identity.moving end)[1]
  if obstacle and (is_moving or round:reached(switching.hindered + hindered_ms)) then return obstacle end
  local is_late = switching.phase == 'stop' and round:reached(switching.entered + stop_ms + verdict.longest_stop_ms(app))
  return is_late and 'The programs have not ended, or their last writes have not arrived in time.' or nil
end

---@param round Round
---@param app AppState
---@param text string
---@param code CauseCode
local function give_up(round, app, text, code)
  local standby = app.standby --[[@as StandbyState]]
  standby.stayed = { text = text, cause = { code = code }, at = round.now }
  -- A former leader may have a schedule that hands the app over. It must have lost before the app writes again.
  if standby.switching.phase == 'stop' then
    standby.switching.phase, standby.mark = 'back', round:mark()
    turns.advance(round, app)
  else
    standby.switching = nil
  end
  entries.revise(round, app)
  round:note(app, ('stays in this site: %s'):format(text))
end

---@param round Round
---@param app AppState
---@param switching SwitchState
---@param sent table<string, SentFacts>
local function hand_over(round, app, switching, sent)
  local standby, bases = app.standby --[[@as StandbyState]], {}
  for name, each in pairs(sent) do
    local identity = app.identities[name]
    local folder = volumes.copy_on(round:host(identity.host), app, name)
    -- The holder sends again if a container has had the volume since.
    if not folder or folder.busy or folder.used ~= each.used then return end
    bases[name] = { id = identity.id, generation = identity.generation, snapshot = each.snapshot, up_to = round.now, at = round.now }
  end
  switchover.step_down(round, app, { epoch = standby.epoch + 1, cause = 'switch', bases = bases, handed = 'switch' })
  entries.keep_action(app, { action = 'site-switch', site = standby.site, by = switching.by })
end

--- The hosts that may have a folder of the volume. After a takeover, its holder has writes that the base lacks.
---@param round Round
---@param identity VolumeState
---@param base BaseSnapshot?
---@param is_taken boolean
---@return LeftVolume
local function left_of(round, identity, base, is_taken)
  local left = { id = identity.id, formers = func.copy(identity.formers), forks = func.copy(identity.forks), missed_copies = identity.missed_copies }
  stored.note_former(left, identity.host_id, is_taken and 'diverged' or 'move')
  if not (is_taken and identity.host_id) then return left end
  local fork = base and { snapshot = base.snapshot, at = base.at, up_to = base.up_to } or { snapshot = 'none', at = round.now }
  left.forks = left.forks or {}
  left.forks[identity.host_id] = fork
  if identity.lost or not round:host(identity.host).alive then
    left.gap = { snapshot = fork.snapshot, at = fork.at, up_to = fork.up_to, ['until'] = round.now, generation = identity.generation }
  end
  return left
end

--- Makes this site the standby. Its programs stop, and its folders stay until the other site has said how it has begun.
---@param round Round
---@param app AppState
---@param next_state { epoch: number, cause: 'switch'|'return'|'takeover', bases: table<string, BaseSnapshot>, handed: 'switch'|'return'|nil }
function switchover.step_down(round, app, next_state)
  local before = app.standby --[[@as StandbyState]]
  local paired = before.role == 'standby' and before.volumes or {}
  local left = before.left or {}
  for name, identity in pairs(app.identities) do
    paired[name] = { id = identity.id, generation = identity.generation, host = identity.host }
    left[name] = left_of(round, identity, next_state.bases[name], next_state.cause == 'takeover')
    left[name].unused = (before.restored or {})[name] == identity.generation and not identity.claim and identity.host_id or nil
  end
  app.standby = { site = before.site, pair = before.pair, routers = before.routers, role = 'standby', epoch = next_state.epoch, cause = next_state.cause,
    handed = next_state.handed, bases = next_state.bases, since = round.now, mark = round:mark(), volumes = paired,
    next_turn = before.next_turn, stems = app.hostname_stems or before.stems, left = next(left) and left or nil }
  turns.advance(round, app)
  halt.impose(round, app, 'the site ' .. before.site)
  entries.revise(round, app)
  round:note(app, ('is now the standby of the site %s'):format(before.site))
end

---@param round Round
---@param app AppState
function switchover.step(round, app)
  local standby = app.standby --[[@as StandbyState]]
  local switching = standby.switching --[[@as SwitchState]]
  if not turns.may_decide(round, app) then return end
  if switching.phase == 'back' then
    if not halt.start(round, app).error then standby.switching = nil end
    return
  end
  local sent, failure = sent_by_holders(round, app, switching)
  local obstacle = own_obstacle(round, app) or standby_obstacle(round, app) or unaware_hosts(round, switching)
  switching.hindered = obstacle and (switching.hindered or round.now)
  failure = failure or failure_of(round, app, switching, obstacle)
  if failure then
    give_up(round, app, failure, 'other')
    return
  end
  if obstacle or not sent or releases.update(app) or not is_mirrored(app, pairing.report(round, app) --[[@as PairFacts]]) then return end
  if switching.phase == 'copy' then
    switching.phase, switching.entered = 'stop', round.now
    halt.impose(round, app, switching.by)
    entries.revise(round, app)
  elseif not next(app.instances) then
    hand_over(round, app, switching, sent)
  end
end

--- The answer of a standby that is asked to switch to the other site.
---@param round Round
---@param app AppState
---@return Answer
local function already_there(round, app)
  local site, told = app.standby.site, pairing.report(round, app)
  if app.standby.handed or told and told.role == 'active' then return { repeated = true } end
  local text = 'This site is the standby of %s, and does not hear that %s runs it. See: stellwerk status %s'
  local partner = pairing.partner(round, site)
  return { code = 'other-site', error = text:format(app.name, site, app.name), retry = partner.answers and not told and not partner.unpaired[app.name] or nil }
end

--- The action `site-switch`. Naming the active site cancels a switch.
---@param round Round
---@param app AppState
---@param button { by: any, site: any }
---@return Answer
function switchover.apply(round, app, button)
  local standby, here = app.standby, (pairing.facts(round) or {}).here
  if not standby then return { code = 'not-found', error = ('%s has no standby. Add "standby: SITE" to stellwerk.yaml, and deploy.'):format(app.name) } end
  if button.site ~= standby.site and button.site ~= here then
    return { code = 'invalid', error = ('%s can run only in %s and %s.'):format(app.name, here or 'this site', standby.site) }
  end
  if standby.role == 'standby' then return button.site == here and pairing.refusal(round, app, 'deploy') or already_there(round, app) end
  local by, switching = type(button.by) == 'string' and button.by:sub(1, 100) or 'unknown', standby.switching
  if switching and switching.phase == 'back' and button.site ~= here then return { code = 'busy', error = app.name .. ' is starting again.', retry = true } end
  if button.site == here then
    if not switching or switching.phase == 'back' then return { repeated = true } end
    if not turns.may_decide(round, app) then return { code = 'busy', error = 'A new leader is resuming the switch.', retry = true } end
    give_up(round, app, ('%s has cancelled the switch.'):format(by), 'cancelled')
    return {}
  end
  if switching then return { repeated = true } end
  local obstacle = own_obstacle(round, app) or standby_obstacle(round, app)
  if app.halt or obstacle then return halt.refusal(app) or { code = 'unavailable', error = obstacle, retry = not pairing.report(round, app) or nil } end
  standby.switching, standby.stayed = { token = volumes.new_id(round), by = by, phase = 'copy', entered = round.now, mark = round:mark() }, nil
  turns.begin(round, app)
  return {}
end

return switchover
