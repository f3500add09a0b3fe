--- Decides whether a round writes the codes of src/base/codes.ts.
local capabilities = require 'stellwerk/apps/capabilities'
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

return codes
