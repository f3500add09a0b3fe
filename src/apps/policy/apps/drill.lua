--- A drill has the real secrets, so its scheduled jobs would act on the outside world beside those of the original.
local drill = {}

--- A job needs a host that has reported its facts, so none can start before this is known.
---@param round Round
---@return boolean
function drill.is_on(round)
  for _, host in ipairs(round.host_list) do
    if host.facts and host.facts.drill then return true end
  end
  return false
end

return drill
