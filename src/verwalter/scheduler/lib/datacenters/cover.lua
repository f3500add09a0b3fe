--- How many instances this site runs in place of lost sites, and to hold the `total` of a role. Each site computes its
-- own part from the same counts and rounds it up, so they need no agreement.
local cover = {}

local function counts_of(site, role) return (site.roles or {})[role.name] or { running = 0, own = 0, spare = 0 } end

--- This site's part of `count`, by the room that the sites have beyond their own load.
local function part_of(round, role, count)
  if count <= 0 or role.spare == 0 then return 0 end
  local spare = role.spare
  for _, site in pairs(round.sites) do
    if site.verdict == 'fine' then spare = spare + counts_of(site, role).spare end
  end
  return -(-count * role.spare // spare)
end

--- What the own load of all sites lacks of `total`; and what it lacks if the others stop nothing.
local function lacking(round, role)
  if role.total == nil then return 0, 0 end
  -- On the first start, other sites may exist that have not answered yet.
  local is_unknown = next(round.sites) == nil
  for _, site in pairs(round.sites) do is_unknown = is_unknown or (site.verdict == 'fine' and site.roles == nil) end
  if is_unknown and round.links.uptime_ms < round.rules.lost_after_ms then return 0, math.huge end
  local planned, running = role.own, role.own
  for _, site in pairs(round.sites) do
    local counts = counts_of(site, role)
    if site.verdict == 'fine' then planned = planned + counts.own
    elseif site.verdict == 'returning' then planned = planned + math.min(counts.own, counts.running) end
    if site.verdict ~= 'lost' then running = running + counts.running end
  end
  return role.total - planned, role.total - running
end

--- The parts of the lost sites, and whether a return is paused.
local function for_lost(round, role)
  local sum, is_paused = 0, false
  for name, site in pairs(round.sites) do
    if site.verdict == 'lost' then
      local is_recent = round.now - site.since < round.rules.own_after_ms
      local part = is_recent and part_of(round, role, site.work[role.name] or 0) or 0
      site.taken_over = site.taken_over or {}
      site.taken_over[role.name] = part > 0 and part or nil
      if part > 0 then round.because(role, '%d in place of %s, which is lost', part, name) end
      sum = sum + part
    elseif site.verdict == 'returning' then
      is_paused = is_paused or site.sound.unknown_since ~= nil
    end
  end
  return sum, is_paused
end

--- Rises by a quarter of the target per round, at least by 5. Falls by `back_per_minute` of the count it started from.
local function ramp(round, before, target)
  if target >= before.instances then
    return { instances = math.min(target, before.instances + math.max(5, -(-target // 4))) }
  end
  local from, since = before.from or before.instances, before.since or round.now
  local allowed = from - math.floor(from * round.rules.back_per_minute * (round.now - since) / 60000 + 1e-9)
  if allowed <= target then return { instances = target } end
  return { instances = math.min(before.instances, allowed), from = from, since = since }
end

--- Returns the number of instances, at most `room`. Keeps it in `kept.cover`.
function cover.step(round, role, kept, room)
  local before = kept.cover or { instances = 0 }
  local replacing, is_paused = for_lost(round, role)
  local planned_lack, present_lack = lacking(round, role)
  local for_total = part_of(round, role, planned_lack)
  local staying = is_paused and before.instances or math.min(before.instances, present_lack)
  local target = math.max(replacing, for_total, staying)
  local after = ramp(round, before, target)
  -- Instances that own load claims now do not stop, so they need no ramp.
  local unclaimed = math.max(target, before.instances - math.max(0, role.own - (before.own or role.own)))
  after.instances, after.own = math.min(after.instances, unclaimed, room), role.own
  if for_total > replacing then round.because(role, '%d more to hold %d in all data centres', for_total, role.total) end
  if after.from and after.instances > target then round.because(role, '%d that were taken over stop step by step', after.instances) end
  if after.instances ~= before.instances then
    round.note('%s: %d instead of %d run in place of other data centres', role.name, after.instances, before.instances)
  end
  kept.cover = after.instances > 0 and after or nil
  return after.instances
end

return cover
