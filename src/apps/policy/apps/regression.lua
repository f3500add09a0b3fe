--- Reports errors that rise after an update, and goes back to the earlier release if the app asks for that.
local databases = require 'stellwerk/apps/databases'
local releases = require 'stellwerk/apps/releases'
local sizes = require 'stellwerk/apps/sizes'
local regression = {}

local least_requests, least_errors, least_rise, least_factor = 20, 10, 0.05, 2
--- If a single instance is the cause, apps/feedback replaces it in this time.
local lasting_ms = 30000

--- The shares of errors now and before the update. Nil if they have not risen.
---@param round Round
---@param app AppState
---@param name string
---@return number?, number?
local function rise_of(round, app, name)
  local sums, replaced = { requests = 0, errors = 0, requests_before = 0, errors_before = 0 }, ((app.feedback or {})[name] or { at = 0 }).at
  for _, host in ipairs(round.host_list) do
    local counts = ((host.facts or {}).rises or {})[app.name .. '/' .. name]
    for key in pairs(counts and counts.update == app.updates[1].id and counts.since >= replaced and sums or {}) do sums[key] = sums[key] + counts[key] end
  end
  if sums.requests < least_requests or sums.errors < least_errors then return nil end
  local share, before = sums.errors / sums.requests, sums.errors_before / math.max(1, sums.requests_before)
  if share < math.max(before + least_rise, least_factor * before) then return nil end
  return share, before
end

--- A rollback does not help against the errors of a broken path.
---@param round Round
---@param app AppState
---@return boolean
local function is_cut_off(round, app)
  for _, host in ipairs(round.host_list) do
    if ((host.facts or {}).cut_off or {})[app.name] then return true end
  end
  return false
end

---@param round Round
---@param app AppState
---@param found RegressionState
---@param press Press
local function report(round, app, found, press)
  local update, name = app.updates[1], found.process
  local share, before = rise_of(round, app, name)
  local text = ('Since r%d serves, %.1f %% of the requests of %s/%s end in errors, %.1f %% before.')
    :format(update.release, 100 * share, app.name, name, 100 * before)
  if releases.spec(app, update.release).processes[name].update.rollback then
    ---@type KeptRelease?
    local former = releases.find(app, update.from)
    local database = former and databases.with_other_image(app, releases.file(round, app.name, former.id))
    local answer = database and { code = 'conflict', error = ('The former image of %s may not read its data.'):format(database) }
      or press(round, app.name, { action = 'rollback', to = update.from, careful = true, by = 'update.rollback' })
    if not answer.error then
      app.regression = nil
      sizes.record(round, app, 'regression', name, ('%s The app goes back to r%d.'):format(text, update.from))
      return
    end
    text = ('%s The automatic rollback was refused: %s'):format(text, answer.error)
  end
  found.text = ('%s To go back: stellwerk rollback %s r%d'):format(text, app.name, update.from)
end

--- `press` applies an action as if a person had sent it.
---@param round Round
---@param press Press
function regression.step(round, press)
  local is_needed = false
  for _, host in ipairs(round.host_list) do is_needed = is_needed or (host.facts or {}).rises ~= nil end
  for _, app in pairs(round.apps) do
    local update, known = app.updates[1], app.regression
    app.regression = nil
    local is_watched = is_needed and not app.halt and update and update.outcome == 'done' and update.careful and update.from and app.release == update.release
    for name in pairs(is_watched and releases.spec(app, app.release).processes or {}) do
      local is_known = known and known.update == update.id and known.process == name
      if (is_known or not app.regression) and rise_of(round, app, name) then
        app.regression = is_known and known or { update = update.id, process = name, since = round.now }
      end
    end
    local found = app.regression
    if found and not found.text then
      if is_cut_off(round, app) then
        app.regression = nil
      elseif round:reached(found.since + lasting_ms) then
        report(round, app, found, press)
      end
    end
  end
end

return regression
