--- The scheduler's part of src/base/time-scale.ts. The factor is part of the input, so that recorded rounds replay.
local time = {}

---@param round { input: { time_scale: number? } }
---@param ms integer
---@return integer
function time.scaled(round, ms) return math.ceil(ms * (round.input.time_scale or 1)) end

return time
