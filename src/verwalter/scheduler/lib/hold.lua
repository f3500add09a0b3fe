--- Measures how long a condition has been true across rounds. A timer is a plain table for the schedule's state,
-- `{ since, unknown_since }` in ms. It changes only when the verdict does, so that an unchanged decision keeps its
-- hash.
local hold = {}

--- Runs one round. `verdict` is true, false, or nil if unknown. Returns the timer (nil while the condition is false)
-- and how many ms the condition is known to have been true, or 0 if the verdict is unknown. An unknown verdict pauses
-- the timer without resetting it.
function hold.step(timer, verdict, now)
  if verdict == false then return nil, 0 end
  if verdict == nil then
    if timer and not timer.unknown_since then timer = { since = timer.since, unknown_since = now } end
    return timer, 0
  end
  if timer == nil then return { since = now }, 0 end
  if timer.unknown_since then
    timer = { since = timer.since + math.max(0, now - timer.unknown_since) }
  end
  return timer, math.max(0, now - timer.since)
end

return hold
