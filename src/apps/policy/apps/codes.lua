--- The codes of src/base/codes.ts that a round writes.
local capabilities = require 'stellwerk/apps/capabilities'
local place = require 'stellwerk/apps/place'
local codes = {}

--- Nil until all hosts know codes. An older leader would keep a code beside a changed text, and its recorded rounds must
-- replay to the same bytes.
---@generic T
---@param round Round
---@param value T
---@return T?
function codes.given(round, value)
  if not value then return nil end
  if round.has_codes == nil then round.has_codes = next(round.state.hosts) ~= nil and capabilities.have_all(round.state.hosts, 'codes') end
  return round.has_codes and value or nil
end

--- The codes of the reasons that `place.choose` has just returned, by host.
---@param round Round
---@param app AppState
---@param program Placeable
---@param reasons table<string, string>?
---@return table<string, string[]>?
function codes.obstacles(round, app, program, reasons)
  if not codes.given(round, reasons) then return nil end
  local by_host = {}
  for name in pairs(reasons or {}) do
    local list = {}
    if not place.obstacle(app, program, round:host(name), list) then list[1] = 'image-pending' end
    -- An operator's copy of an older place.lua adds none.
    by_host[name] = list[1] and list
  end
  return by_host
end

return codes
