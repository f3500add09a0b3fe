--- Moves counts towards a target at a limited rate: quickly up, slowly down.
local ramp = {}

--- Time since the last schedule in ms, or 5 s if there is none. Rates in this round apply to this interval.
function ramp.elapsed(input)
  local previous = input.previous and input.previous.timestamp
  if not previous then return 5000 end
  return math.max(0, math.min(input.now - previous, 60000))
end

--- Moves `current` towards `target` by at most `rates.up` or `rates.down` per second, but by at least one. An omitted
-- rate is unlimited.
function ramp.step(current, target, elapsed_ms, rates)
  local function most(rate) return rate and math.max(1, rate * elapsed_ms // 1000) or math.huge end
  if target > current then return math.tointeger(math.min(target, current + most(rates.up))) end
  if target < current then return math.tointeger(math.max(target, current - most(rates.down))) end
  return current
end

return ramp
