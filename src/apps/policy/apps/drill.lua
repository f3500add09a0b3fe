--- A drill has the real secrets, so its jobs and connections would act on the outside world beside those of the original.
local drill = {}

--- A program needs a host that has reported its facts, so none can start before this is known. The state keeps the
--- answer, because a new leader has no facts at first.
---@param round Round
---@return boolean
function drill.is_on(round)
  for _, host in ipairs(round.host_list) do
    if host.facts and host.facts.drill then round.state.drill = true end
  end
  return round.state.drill == true
end

return drill
