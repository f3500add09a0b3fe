--- Instances that run for other sites. A loan is `{ asked, instances, granted, notices, ended, unused }`. Instances that
-- are no longer lent run on under a notice, so that the borrower can move its traffic first.
local hold = require 'stellwerk/hold'
local verdicts = require 'stellwerk/datacenters/verdicts'
local lend = {}

local function running_for(loan)
  local count = loan.instances
  for _, notice in ipairs(loan.notices or {}) do count = count + notice.instances end
  return count
end

--- True, false, or nil if the role has no rule or the rule has no data.
local function is_used(role, name)
  if type(role.in_use) == 'function' then return role.in_use(name) end
  return role.in_use
end

local function asked_by(round, role, name, loan)
  if round.sites[name] == nil then return 0 end
  local seen = verdicts.seen(round, name)
  if verdicts.is_awaited(round, seen) then return loan.asked end
  return seen.requests[role.name] and seen.requests[role.name].instances or 0
end

--- Updates the timers of a loan. Returns the instances that its request claims, and those that linger after its end.
local function claim(round, role, name, loan)
  local asked, used, rules = asked_by(round, role, name, loan), is_used(role, name), round.rules
  if asked ~= loan.asked then loan.unused = nil end
  loan.asked = asked
  if asked == 0 then
    loan.ended = loan.ended or { since = round.now }
    local may_linger = round.now - loan.ended.since < rules.linger_ms - rules.notice_ms
    return 0, used and may_linger and loan.instances or 0
  end
  loan.ended = nil
  -- A released loan gets no traffic, so only time can give it another chance.
  local is_released = loan.unused and not loan.unused.unknown_since and round.now - loan.unused.since >= rules.unused_ms
  if is_released and round.now - loan.unused.since < rules.unused_ms + rules.linger_ms then return 0, 0 end
  local is_idle = nil
  if used ~= nil then is_idle = not used and loan.instances > 0 end
  loan.unused = not is_released and hold.step(loan.unused, is_idle, round.now) or nil
  return asked, 0
end

--- Ends expired notices. Stops at most `most` instances, and returns how many may still be stopped.
local function expire(round, loan, most)
  local notices = loan.notices or {}
  while notices[1] and most > 0 and round.now - notices[1].since >= round.rules.notice_ms do
    local count = math.min(most, notices[1].instances)
    notices[1].instances, most = notices[1].instances - count, most - count
    if notices[1].instances == 0 then table.remove(notices, 1) end
  end
  return most
end

--- Moves a loan to `target`. It takes instances back from notices first, and starts at most `room` new ones.
local function resize(round, loan, target, room)
  local notices = loan.notices or {}
  if target < loan.instances then
    notices[#notices + 1] = { instances = loan.instances - target, since = round.now }
    loan.instances = target
  end
  while target > loan.instances and notices[1] do
    local last = notices[#notices]
    local count = math.min(target - loan.instances, last.instances)
    last.instances, loan.instances = last.instances - count, loan.instances + count
    if last.instances == 0 then notices[#notices] = nil end
  end
  local started = math.max(0, math.min(target - loan.instances, room))
  loan.instances, loan.notices = loan.instances + started, notices[1] and notices or nil
  return started
end

--- Lends at most `room` instances. Returns how many run for others, including those under notice. Keeps `kept.loans`.
function lend.step(round, role, kept, room)
  local loans, claims, lingering, claimed, running = kept.loans or {}, {}, {}, 0, 0
  for name in pairs(round.sites) do loans[name] = loans[name] or { asked = 0, instances = 0 } end
  for name, loan in pairs(loans) do
    claims[name], lingering[name] = claim(round, role, name, loan)
    claimed, running = claimed + claims[name], running + running_for(loan)
  end
  -- Lent instances that become own ones do not stop.
  local replaced = math.max(0, role.own + role.taken_over + running - math.max(kept.run or 0, running))
  local may_stop = replaced + round.may_stop
  local allowed = may_stop
  for _, loan in pairs(loans) do may_stop = expire(round, loan, may_stop) end
  running, round.may_stop = running - (allowed - may_stop), math.min(round.may_stop, may_stop)

  local left = math.max(0, room - claimed)
  for name, loan in pairs(loans) do
    local before, lingers = loan.instances, math.min(lingering[name], left)
    left = left - lingers
    local share = claimed > room and claims[name] * room // claimed or claims[name]
    running = running + resize(round, loan, share + lingers, room - running)
    if loan.instances ~= before then
      round.note('%s: %d instead of %d are lent to %s, which asks for %d', role.name, loan.instances, before, name, loan.asked)
    end
    if loan.instances > 0 then
      round.because(role, loan.ended and '%d that %s still uses' or '%d lent to %s', loan.instances, name)
    end
    if loan.notices then round.because(role, '%d lent to %s stop soon', running_for(loan) - loan.instances, name) end
    if loan.asked == 0 and running_for(loan) == 0 then loans[name] = nil end
  end
  kept.loans = next(loans) and loans or nil
  return running
end

--- The grants by site. They count only instances that run. Of those that have just started, own ones come first.
function lend.grants(role, kept, running)
  local grants, needed = {}, role.own + (role.taken_over or 0)
  local serving = math.min(needed, running, kept.serving or needed)
  local left = running - serving
  for _, loan in pairs(kept.loans or {}) do
    loan.granted = math.min(loan.granted or 0, loan.instances, loan.asked, left)
    left = left - loan.granted
  end
  local started = math.min(needed - serving, left)
  kept.serving, left = kept.loans and serving + started, left - started
  for name, loan in pairs(kept.loans or {}) do
    local more = math.min(math.min(loan.instances, loan.asked) - loan.granted, left)
    loan.granted, left = loan.granted + more, left - more
    if loan.granted > 0 then grants[name] = loan.granted end
  end
  return grants
end

return lend
