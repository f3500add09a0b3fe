--- Keeps the wrong release from serving: locks, the history of the project, and releases of a stolen key.
local domains = require 'stellwerk/apps/domains'
local func = require 'stellwerk/func'
local pairing = require 'stellwerk/apps/pairing'
local releases = require 'stellwerk/apps/releases'
local guards = {}

local longest_text = 1000

---@class GuardButton
---@field by? any
---@field reason? any
---@field history? any
---@field unrelated? any
---@field releases? any
---@field release? any
---@field over? any
---@field lineage? any

---@param value any
---@return string?
local function text_of(value) return type(value) == 'string' and value ~= '' and #value <= longest_text and value or nil end

---@param app AppState
---@return Answer?
local function lock_problem(app)
  local lock = app.lock
  local text = '%s is locked by %s: %s\nTo release the lock: stellwerk apps unlock %s'
  return lock and { code = 'locked', error = text:format(app.name, lock.by, lock.reason, app.name) }
end

--- A new stage goes by production. A removed app counts while it has volumes.
---@param round Round
---@param app AppState
---@return AppState?
local function known_project(round, app)
  for _, each in ipairs { app, round.apps[domains.production_of(app.name) or ''] } do
    if each.history and (each.release or next(each.volumes)) then return each end
  end
  return nil
end

---@param round Round
---@param app AppState
---@param button GuardButton
---@return Answer?
local function history_problem(round, app, button)
  local known, given = known_project(round, app), text_of(button.history)
  if not known or not given or button.unrelated == true then return nil end
  for root in given:gmatch '%x+' do
    if (' ' .. known.history .. ' '):find(' ' .. root .. ' ', 1, true) then return nil end
  end
  local last = releases.find(known, known.release) or known.releases[1]
  local origin = last and (' (r%d by %s%s)'):format(last.number, last.by, last.note and ': ' .. last.note or '') or ''
  local text = 'The app %s comes from another git repository%s, which has no commit in common with this one.\n'
    .. 'For a separate app, set another name in stellwerk.yaml. To give this project the secrets and volumes of %s, add --allow-unrelated-histories.'
  return { code = 'needs-consent', error = text:format(known.name, origin, app.name) }
end

--- Why the app takes no deployment now, or nil. A rollback is always possible.
---@param round Round
---@param app AppState
---@param button GuardButton
---@return Answer?
function guards.refusal(round, app, button) return lock_problem(app) or history_problem(round, app, button) end

--- A refusal if a release has come since the sender has checked its own. That one could undo a commit or a secret unasked.
---@param app AppState
---@param button GuardButton
---@return Answer?
function guards.overtaken(app, button)
  if type(button.over) ~= 'table' then return nil end
  local checked, update = { [button.release or ''] = true }, releases.update(app)
  for _, id in ipairs(button.over) do checked[id] = true end
  for _, number in ipairs { update and not update.failure and update.release or 0, app.release } do
    ---@type KeptRelease?
    local other = releases.find(app, number)
    if other and not checked[other.id] then
      local text = 'r%d of %s by %s has come first%s. Nothing was changed. Repeat the command, which then compares with that release.'
      return { code = 'conflict', error = text:format(number, app.name, other.by, other.note and ' (' .. other.note .. ')' or '') }
    end
  end
  return nil
end

---@param button GuardButton
---@return { at: number, ancestors: string }?
function guards.lineage_of(button)
  local given = type(button.lineage) == 'table' and button.lineage or {}
  return type(given.at) == 'number' and { at = given.at, ancestors = text_of(given.ancestors) or '' } or nil
end

--- The field `history` of the update. A checkout that does not know its first commits leaves those of the app.
---@param button GuardButton
---@return string?
function guards.history_of(button) return text_of(button.history) or button.unrelated == true and '' or nil end

---@param round Round
---@param app AppState
---@param button GuardButton
---@return Answer
function guards.lock(round, app, button)
  local reason, by = text_of(button.reason), text_of(button.by) or 'unknown'
  if not reason then return { code = 'invalid', error = ('reason must be a text of 1 to %d bytes.'):format(longest_text) } end
  if app.lock and app.lock.by ~= by then return lock_problem(app) --[[@as Answer]] end
  app.lock = { by = by, reason = reason, since = app.lock and app.lock.since or round.now }
  local update = releases.update(app)
  return { note = update and ('The update to r%d has begun, and continues.'):format(update.release) }
end

---@param _ Round
---@param app AppState
---@return Answer
function guards.unlock(_, app)
  local note = app.lock and ('%s had locked it: %s'):format(app.lock.by, app.lock.reason) or 'It was not locked.'
  app.lock = nil
  return { note = note }
end

---@class Updates
---@field cancel fun(round: Round, app: AppState, successor: nil)
---@field begin fun(round: Round, app: AppState, number: integer, spec: Release, by: string, careful: boolean)

--- The action `distrust`. It returns to no earlier release by itself, because that may not fit the data.
---@param updates Updates
---@return fun(round: Round, app: AppState, button: GuardButton): Answer
function guards.distrust(updates)
  return function(round, app, button)
    local numbers, update = {}, releases.update(app)
    for _, number in ipairs(type(button.releases) == 'table' and button.releases or {}) do numbers[number] = true end
    local failure = { text = 'it depends on a key that was stolen', cause = { code = 'cancelled' } }
    local stops = numbers[app.release or update and update.release or 0]
    if update and (stops or numbers[update.release] or numbers[update.from or 0]) then
      update.failure = update.failure or (stops or numbers[update.release]) and failure or nil
      if stops then updates.cancel(round, app, nil) end
      if not stops then updates.begin(round, app, app.release, releases.spec(app, app.release), text_of(button.by) or 'unknown', false) end
    end
    for _, release in ipairs(app.releases) do
      if numbers[release.number] then release.distrusted, release.served = true, nil end
    end
    if stops then app.stopped, app.release, app.since = app.release or app.stopped, nil, nil end
    local way_back = func.filter(app.releases, function(each) return each.served and each.number ~= app.release end)[1]
    if stops or numbers[app.previous or 0] then app.previous, app.old_files = way_back and way_back.number, nil end
    if app.standby and app.standby.role == 'standby' then return { note = pairing.distrust_text(round, app) } end
    if not stops then return {} end
    local back = way_back and (', or return to r%d: stellwerk rollback %s'):format(way_back.number, app.name) or '.'
    return { note = ('%s stops. Deploy it again%s'):format(app.name, back) }
  end
end

return guards
