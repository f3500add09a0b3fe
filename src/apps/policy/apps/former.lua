--- Decides which static folders of the previous release still supply assets, for pages that are open in a browser.
local releases = require 'stellwerk/apps/releases'
local restrictions = require 'stellwerk/apps/restrictions'
local former = {}

local grace_ms = 3600000

--- Call it when the release `number` replaces `old`. A path that gets another folder keeps nothing, because the former folder may have
--- been published by mistake. Nothing stays if the releases admit different visitors.
---@param round Round
---@param app AppState
---@param old Release
---@param number integer
function former.keep(round, app, old, number)
  ---@type Release, table<string, string>
  local new, static = releases.spec(app, number), {}
  local is_other_audience = restrictions.differ(old.router, new.router)
  for path, folder in pairs(is_other_audience and {} or old.static) do static[path] = new.static[path] == folder and folder or nil end
  app.old_files = next(static) and { image = old.image, static = static, expires = round.now + grace_ms } or nil
  app.purged = is_other_audience and number or nil
end

--- The action `purge`.
---@param _ Round
---@param app AppState
---@return Answer
function former.purge(_, app)
  local update = releases.update(app)
  if update and update.phase ~= 'serve' and update.release ~= app.release then
    return { code = 'busy', error = ('r%d of %s is being deployed. Repeat this command when that has ended.'):format(update.release, app.name) }
  end
  app.old_files, app.purged = nil, app.release
  return { release = app.release }
end

return former
