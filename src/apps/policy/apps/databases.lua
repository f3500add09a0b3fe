--- Keeps a database with its data when the release changes. It knows no engine.
local func = require 'stellwerk/func'
local releases = require 'stellwerk/apps/releases'
local databases = {}

--- The name of a serving database that has another image in this release, or nil.
---@param app AppState
---@param spec Release?
---@return string?
function databases.with_other_image(app, spec)
  ---@type Release
  local serving = releases.spec(app, app.release)
  for _, name in ipairs(func.keys(serving.processes)) do
    local own, other = serving.processes[name], spec and spec.processes[name]
    if own.database and other and (own.pulled or own.plainImage or own.image) ~= (other.pulled or other.plainImage or other.image) then return name end
  end
  return nil
end

--- Call it at the switch of an upgrade, while the former release still serves.
---@param round Round
---@param app AppState
---@param spec Release
function databases.note_filled(round, app, spec)
  ---@type Release?
  local serving = releases.spec(app, app.release)
  local filled = app.filled or {}
  for name, process in pairs(spec.processes) do
    local former = process.database and serving and serving.processes[name]
    local volume, from = process.volumes[1], former and former.volumes[1]
    if volume and from and volume ~= from then filled[volume] = { at = round.now, from = from, process = name } end
  end
  app.filled = next(filled) and filled or nil
end

return databases
