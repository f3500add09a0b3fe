--- Requests to other sites, and their share of the traffic. An ask is `{ instances, granted, data, short, share }`.
local hold = require 'stellwerk/hold'
local verdicts = require 'stellwerk/datacenters/verdicts'
local borrow = {}

--- A site that has not granted a request is passed over for this long.
local passed_ms = 600000
local limits = { errors = 0.01, load = 0.8, many_errors = 0.05 }

--- The sites that can be asked: most room first, of equals the nearest. `room` is nil if a site does not report it.
local function candidates(round, role)
  local found = {}
  for name, site in pairs(round.sites) do
    local seen = verdicts.seen(round, name)
    if site.verdict ~= 'lost' and seen.state == 'reachable' and seen.age_ms and not seen.stale then
      found[#found + 1] = { name = name, room = (seen.roles[role.name] or {}).room, rtt_ms = seen.rtt_ms or 0 }
    end
  end
  table.sort(found, function(a, b)
    if (a.room or 0) ~= (b.room or 0) then return (a.room or 0) > (b.room or 0) end
    if a.rtt_ms ~= b.rtt_ms then return a.rtt_ms < b.rtt_ms end
    return a.name < b.name
  end)
  return found
end

local function add(asks, name, count)
  local ask = asks[name] or { instances = 0, granted = 0 }
  asks[name], ask.instances, ask.short = ask, ask.instances + count, nil
end

--- Reads the grants, and moves what a site has not granted in time to the next one that has room.
local function follow(round, role, asks, passed, sites)
  for name, ask in pairs(asks) do
    local seen, short_ms = verdicts.seen(round, name), 0
    if seen.age_ms then
      local grant = seen.grants[role.name]
      ask.granted, ask.data = math.min(ask.instances, grant and grant.instances or 0), grant and grant.data
      ask.short, short_ms = hold.step(ask.short, ask.granted < ask.instances, round.now)
    end
    if ask.short and short_ms >= round.rules.ask_next_ms then
      for _, other in ipairs(sites) do
        if other.name ~= name and other.room ~= 0 and not passed[other.name] then
          add(asks, other.name, ask.instances - ask.granted)
          ask.instances, ask.short, passed[name] = ask.granted, nil, { since = round.now }
          break
        end
      end
    end
  end
end

--- Makes the requests add up to `needed`. What is not granted is given up first.
local function resize(asks, needed, passed, sites)
  local excess = -needed
  for _, ask in pairs(asks) do excess = excess + ask.instances end
  for _, keeps_granted in ipairs { true, false } do
    for _, ask in pairs(asks) do
      local count = math.max(0, math.min(excess, ask.instances - (keeps_granted and ask.granted or 0)))
      ask.instances, excess = ask.instances - count, excess - count
      ask.granted = math.min(ask.granted, ask.instances)
    end
  end
  local best = sites[1]
  for index = #sites, 1, -1 do
    if not passed[sites[index].name] then best = sites[index] end
  end
  if excess < 0 and best then add(asks, best.name, -excess) end
end

--- In percent. It never exceeds the site's share of the instances.
local function next_share(round, role, name, ask, all)
  local seen, rules, share = verdicts.seen(round, name), round.rules, ask.share
  local told, most = seen.roles[role.name] or {}, math.max(1, 100 * ask.granted // all)
  local function of(percent, is_halved)
    percent = math.min(most, math.floor(percent + 0.5))
    if share and share.percent == percent then return share end
    return { percent = percent, since = round.now, is_halved = is_halved }
  end
  if share == nil then return of(100 * rules.first_share) end
  if seen.state ~= 'reachable' or seen.age_ms == nil then return of(share.percent) end
  local is_due = round.now - share.since >= 60000
  if (told.errors or 0) > limits.many_errors and (is_due or not share.is_halved) then return of(share.percent // 2, true) end
  -- A partial first grant has limited the share.
  if share.percent < 100 * rules.first_share and not share.is_halved then return of(100 * rules.first_share) end
  local is_well = (told.errors or 0) < limits.errors and (told.load or 0) < limits.load
  return of(share.percent + (is_due and is_well and 100 * rules.share_step or 0))
end

--- Returns `{ requests, borrowed, granted, traffic }`. Keeps `kept.asks`, `kept.full` and `kept.passed`.
function borrow.step(round, role, kept)
  local asks, passed, before, full_ms = kept.asks or {}, kept.passed or {}, {}, nil
  local lacking = role.gives_way and 0 or math.max(0, role.wanted - role.own)
  kept.full, full_ms = hold.step(kept.full, lacking > 0, round.now)
  for name, ask in pairs(asks) do
    before[name] = ask.instances
    if round.sites[name] == nil or round.sites[name].verdict == 'lost' then ask.instances, ask.granted = 0, 0 end
  end
  for name, when in pairs(passed) do
    if round.now - when.since >= passed_ms then passed[name] = nil end
  end
  local sites = candidates(round, role)
  follow(round, role, asks, passed, sites)
  resize(asks, (next(before) or full_ms >= round.rules.ask_after_ms) and lacking or 0, passed, sites)

  local deals, here = { requests = {}, borrowed = 0, granted = {}, traffic = {} }, 100
  for name, ask in pairs(asks) do
    if ask.instances ~= before[name] then
      round.note('%s: %s is asked for %d instead of %d', role.name, name, ask.instances, before[name] or 0)
    end
    if ask.instances == 0 then asks[name] = nil else deals.requests[name] = ask.instances end
    deals.borrowed = deals.borrowed + ask.granted
  end
  for name, ask in pairs(asks) do
    local earlier = ask.share and ask.share.percent or 0
    ask.share = ask.granted > 0 and next_share(round, role, name, ask, role.own + deals.borrowed) or nil
    local percent = math.min(here, ask.share and ask.share.percent or 0)
    if percent ~= earlier then round.note('%s: %s gets %d %% of the traffic', role.name, name, percent) end
    if ask.granted > 0 then deals.granted[name] = { instances = ask.granted, data = ask.data } end
    if percent > 0 then deals.traffic[name], here = percent / 100, here - percent end
    round.because(role, '%d do not fit: %s is asked for %d and runs %d', lacking, name, ask.instances, ask.granted)
  end
  deals.traffic[round.links.self] = here / 100
  kept.asks, kept.passed = next(asks) and asks or nil, next(passed) and passed or nil
  return deals
end

return borrow
