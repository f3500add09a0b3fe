--- Follows what the other site of each pair reports. The site that owns the highest epoch runs the app.
local entries = require 'stellwerk/apps/entries'
local func = require 'stellwerk/func'
local guards = require 'stellwerk/apps/guards'
local halt = require 'stellwerk/apps/halt'
local json = require 'stellwerk/json'
local mirror = require 'stellwerk/apps/mirror'
local pairing = require 'stellwerk/apps/pairing'
local plan = require 'stellwerk/apps/plan'
local progress = require 'stellwerk/apps/progress'
local switchover = require 'stellwerk/apps/switchover'
local takeover = require 'stellwerk/apps/takeover'
local transfer = require 'stellwerk/apps/transfer'
local turns = require 'stellwerk/apps/turns'
local updates = require 'stellwerk/apps/update'
local standby = {}

--- The hosts report a snapshot within seconds. After this time, the app returns to the site that has handed it over.
local arrival_ms = 20000

--- Begins the pairs that the agent has admitted; see src/features/sites/standby/report.ts.
---@param round Round
function standby.admit(round)
  for site, partner in pairs((pairing.facts(round) or {}).sites or {}) do
    for name, told in pairs(partner.apps) do
      local app = round.apps[name] or entries.new(name)
      local own = app.standby
      local is_free = app.removed and not next(app.volumes) and not entries.name_problem(round, name)
      local is_replaced = own and own.site == site and own.role == 'standby' and not (own.handed or own.mark) and own.pair ~= told.pair
      if told.role == 'active' and not told.recovered and not partner.refusals[name] and (is_free or is_replaced) then
        app.removed = nil
        app.standby = { site = site, pair = told.pair, role = 'standby', epoch = told.epoch, since = round.now, bases = {},
          volumes = own and own.volumes or {}, left = own and own.left }
        halt.impose(round, app, 'the site ' .. site)
        entries.revise(round, app)
      end
    end
  end
end

--- Ends the deployment and the moves that are under way.
---@param round Round
---@param app AppState
---@param reason string
local function interrupt(round, app, reason)
  local update = app.updates[1]
  if update and update.outcome == 'running' then update.failure = { text = reason, cause = { code = 'cancelled' } } end
  updates.cancel(round, app, nil)
  transfer.cancel(round, app, func.keys(app.identities), reason)
end

--- Keeps an active site stopped until an operator has chosen between its state and that of the standby.
---@param round Round
---@param app AppState
---@param reason string
---@param by string
local function hold(round, app, reason, by)
  local own = app.standby --[[@as StandbyState]]
  interrupt(round, app, reason)
  if not app.halt or app.halt.token or own.switching then halt.impose(round, app, by) end
  own.recovered, own.switching = true, nil
  progress.resume(round, own)
end

--- The action `start`. It overrules a standby that is ahead, unless it only ends the stop of another command.
---@param round Round
---@param app AppState
---@param button { token: any }
---@return Answer
function standby.start(round, app, button)
  local has_expired = app.halt and app.halt.expires and round:reached(app.halt.expires)
  local told = app.standby and not (button.token or has_expired) and pairing.report(round, app)
  local answer = halt.start(round, app, button)
  if answer.error or not (told and told.ahead) then return answer end
  progress.resume(round, app.standby)
  return {}
end

--- The action `recovered`. Unlike after a boot, the wait has no bound: the other site may not know the new address.
---@param round Round
---@param app AppState
---@param button { backup: any }
---@return Answer
function standby.hold_recovered(round, app, button)
  if type(button.backup) ~= 'string' or #button.backup > 64 then return { code = 'invalid', error = 'backup must be the id of a backup.' } end
  -- The other site may have served since the backup, and must not step down for it.
  app.ended_pairs = nil
  local own = app.standby
  if not own or own.role ~= 'active' or own.backup == button.backup then return { repeated = true } end
  hold(round, app, 'the cluster was recovered from a backup', 'backups recover')
  own.backup, own.unheard, own.reset = button.backup, true, nil
  return {}
end

--- The last word of the other site, if it has ended the pair as the active one.
---@param round Round
---@param app AppState
---@return EndedPair?
local function ended_there(round, app)
  local ended = pairing.partner(round, app.standby.site).ended[app.name]
  return ended and ended.pair == app.standby.pair and ended or nil
end

--- Only the site to which a release was deployed knows who has signed it.
---@param round Round
---@param app AppState
---@param told PairFacts
local function follow_distrust(round, app, told)
  local due = func.filter(app.releases, function(each) return not each.distrusted and each.number <= (told.distrusted[mirror.origin(each)] or 0) end)
  if not due[1] then return end
  local by = 'the site ' .. app.standby.site
  guards.distrust(updates)(round, app, { releases = func.map(due, function(each) return each.number end), by = by })
  entries.revise(round, app)
  entries.keep_action(app, { action = 'distrust', by = by })
end

--- A standby that is ahead accepts no copy of an earlier generation, so no transfer would show that the files are old.
---@param app AppState
---@param told PairFacts
---@return boolean
local function has_later_volume(app, told)
  for name, each in pairs(told.ahead and told.volumes or {}) do
    local identity = app.identities[name]
    if identity and identity.id == each.id and identity.generation < each.generation then return true end
  end
  return false
end

---@param round Round
---@param app AppState
---@param told PairFacts?
local function as_active(round, app, told)
  local own = app.standby --[[@as StandbyState]]
  local claim = told and not told.recovered and (told.role == 'active' or told.handed) and told or ended_there(round, app)
  if claim and claim.epoch > own.epoch then
    interrupt(round, app, ('the site %s has taken the app over'):format(own.site))
    switchover.step_down(round, app, { epoch = told and told.handed and claim.epoch - 1 or claim.epoch, cause = 'takeover', bases = func.copy(claim.bases) })
    entries.keep_action(app, { action = 'taken-over', site = own.site })
    return
  end
  local partner = pairing.partner(round, own.site)
  if partner.unpaired[app.name] or partner.refusals[app.name] then
    own.volumes = {}
  elseif told and told.role == 'standby' and not told.handed then
    -- The epoch is higher there if this site has continued from a backup of its schedule, or from an earlier disk.
    if (told.epoch > own.epoch or has_later_volume(app, told)) and not (own.recovered or own.unheard) then
      hold(round, app, 'the site was reset to an earlier disk', 'the site ' .. own.site)
      own.reset = true
      entries.revise(round, app)
    end
    own.epoch, own.volumes, own.unheard = math.max(own.epoch, told.epoch), {}, nil
    for name, each in pairs(told.volumes) do
      -- Nothing may replace its copy before it has heard of the gap. After a recovery, the generation does not prove that.
      local gap = (app.identities[name] or {}).gap
      local is_aware = not gap or each.gap and each.gap.at == gap.at
      own.volumes[name] = is_aware and { id = each.id, generation = each.generation, host = each.host, current = each.current } or nil
    end
  end
  progress.settle(round, app)
  if own.switching then switchover.step(round, app) end
end

--- Forgets the volumes once no program can write to them. The hosts then set their folders aside.
---@param app AppState
---@return boolean
local function has_stopped(app)
  for _, instance in pairs(app.instances) do
    if not (instance.lost and instance.stopping) then return false end
  end
  app.volumes, app.identities, app.updates, app.parked, app.regression, app.backup_stops = {}, {}, json.array {}, nil, nil, nil
  return not next(app.instances)
end

---@param round Round
---@param app AppState
---@param told PairFacts
local function take_handed(round, app, told)
  local own = app.standby --[[@as StandbyState]]
  local picks, lacking = takeover.handed(round, app, told.bases)
  local is_return = told.handed == 'return' and own.handed == 'switch'
  local refusal = not is_return and pairing.partner(round, own.site).refusals[app.name]
  if picks and app.release and not refusal then
    takeover.activate(round, app, picks, { epoch = told.epoch, cause = is_return and 'return' or 'switch' })
    app.standby.stayed = is_return and { text = told.obstacle or 'The other site has declined it.', cause = { code = 'other' }, at = round.now } or nil
    entries.revise(round, app)
    entries.keep_action(app, { action = is_return and 'site-return' or 'site-arrival', site = own.site })
    return
  end
  local text = refusal or lacking and ('No available host of %s has the last snapshot of the volume "%s".'):format(pairing.facts(round).here, lacking)
    or 'It has no release.'
  own.obstacle, own.offered = text, own.offered or round.now
  if told.handed == 'switch' and not plan.awaits_report(round) and round:reached(own.offered + arrival_ms) then
    switchover.step_down(round, app, { epoch = told.epoch + 1, cause = 'return', bases = func.copy(told.bases), handed = 'return' })
    app.standby.obstacle = text
  end
end

---@param round Round
---@param app AppState
---@param told PairFacts?
local function as_standby(round, app, told)
  local own = app.standby --[[@as StandbyState]]
  if not has_stopped(app) or own.mark then return end
  local unpaired = pairing.partner(round, own.site).unpaired[app.name]
  if told or unpaired then own.ended = unpaired and unpaired ~= 'absent' or nil end
  if told and told.handed and told.epoch > own.epoch then
    take_handed(round, app, told)
    return
  end
  local active = told and told.role == 'active' and told.epoch >= own.epoch and told or nil
  local claim = active or ended_there(round, app)
  if claim and (claim.epoch > own.epoch or own.handed and claim.epoch == own.epoch) then
    own.epoch, own.handed, own.offered, own.bases = claim.epoch, nil, nil, func.copy(claim.bases)
    own.seen, own.ahead = nil, nil
    entries.revise(round, app)
  end
  if active then progress.follow(own, active.progress) end
  local is_source = active and not own.ahead and not active.recovered and not pairing.partner(round, own.site).refusals[app.name]
  if not own.handed then mirror.step(round, app, is_source and active or nil) end
end

---@param round Round
---@param app AppState
function standby.step(round, app)
  local own = app.standby
  if app.ended_pairs then pairing.forget_ended(round, app) end
  if not own then return end
  if not app.halt then own.recovered, own.reset, own.restored = nil, nil, nil end
  -- `stellwerk run` can write to the volumes of a stopped app.
  for _, instance in pairs(own.restored and app.instances or {}) do
    if instance.kind and not instance.lost then own.restored = nil end
  end
  turns.step(round, app)
  own.routers = func.copy(pairing.partner(round, own.site).routers) or own.routers
  local step = own.role == 'active' and as_active or as_standby
  local told = pairing.report(round, app)
  if told then follow_distrust(round, app, told) end
  step(round, app, told)
  -- A site that has handed over needs no further round to forget its volumes.
  if app.standby.handed then has_stopped(app) end
end

return standby
