--- One-offs: processes that run to their end once in each careful update.
local once = {}

--- The programs of the release that are one-offs.
---@param spec table
---@return table<string, table>
function once.of(spec)
  local found = {}
  for name, process in pairs(spec.processes) do found[name] = process.once and process or nil end
  return found
end

return once
