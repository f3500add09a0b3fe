--- Decides whether each other site is fine, lost or returning, and remembers its last counts for the next leader.
local hold = require 'stellwerk/hold'
local json = require 'stellwerk/json'
local verdicts = {}

local hour_ms, most_patience_ms = 3600000, 1800000

--- What the links say about a site. A new leader may not have heard of it yet.
function verdicts.seen(round, name)
  return round.links.others[name]
    or { state = 'silent', silent_ms = round.links.uptime_ms, heard_by = {}, roles = {}, requests = {}, grants = {} }
end

--- Whether this leader still waits for the first report of a site. The state stands in for it meanwhile.
function verdicts.is_awaited(round, seen)
  local is_heard = seen.state == 'reachable' or seen.state == 'leaderless'
  return seen.age_ms == nil and (is_heard or seen.silent_ms < round.rules.lost_after_ms)
end

local function remember(site, seen, roles)
  site.roles = {}
  for _, role in ipairs(roles) do
    local told = seen.roles[role.name]
    if told and not role.gives_way then
      local running = math.floor(told.running or told.instances or 0)
      local own, spare = told.own or told.instances or running, told.spare or told.room or 0
      site.roles[role.name] = { running = running, own = math.floor(own), spare = math.floor(spare) }
    end
  end
end

local function is_lost(round, site, seen)
  -- Each recent verdict doubles the patience, so a link that flaps causes few takeovers.
  local patience_ms = round.rules.lost_after_ms
  for _ in ipairs(site.earlier or {}) do patience_ms = math.max(patience_ms, math.min(2 * patience_ms, most_patience_ms)) end
  if seen.state ~= 'silent' or seen.silent_ms < patience_ms then return false end
  for _, ago_ms in pairs(seen.heard_by) do
    if ago_ms <= round.rules.witness_ms then return false end
  end
  return true
end

--- Returns nil if that is not known yet.
local function is_sound(round, site, seen)
  if verdicts.is_awaited(round, seen) then return nil end
  if seen.state ~= 'reachable' or seen.stale then return false end
  for _, counts in pairs(site.roles) do
    if counts.running < counts.own then return false end
  end
  return true
end

local function lose(round, name, site, seen)
  site.verdict, site.since, site.sound, site.work = 'lost', round.now, nil, {}
  site.earlier = site.earlier or {}
  table.insert(site.earlier, { since = round.now })
  -- What it ran for others is left out: their own rules replace that.
  for role, counts in pairs(site.roles or {}) do site.work[role] = math.min(counts.running, counts.own) end
  round.note('%s is lost: silent for %d s, and no other data centre hears it', name, seen.silent_ms // 1000)
end

local function judge(round, name, site, seen)
  if site.verdict ~= 'lost' and is_lost(round, site, seen) then return lose(round, name, site, seen) end
  if site.verdict == 'fine' then return end
  local sound, sound_ms = is_sound(round, site, seen), nil
  -- A relapse restarts the wait, but only pauses a return.
  if site.verdict == 'returning' and not sound then sound = nil end
  site.sound, sound_ms = hold.step(site.sound, sound, round.now)
  if not sound then return end
  if site.verdict == 'lost' and sound_ms >= round.rules.back_after_ms then
    site.verdict, site.since, site.sound = 'returning', round.now, { since = round.now }
    round.note('%s has been sound for %d s: its work goes back step by step', name, sound_ms // 1000)
  elseif site.verdict == 'returning' and sound_ms * round.rules.back_per_minute >= 60000 then
    site.verdict, site.since, site.sound, site.work, site.taken_over = 'fine', round.now, nil, nil, nil
    round.note('%s has its work back', name)
  end
end

function verdicts.step(round, roles, is_linked)
  local sites = round.sites
  for name in pairs(round.links.others) do sites[name] = sites[name] or { verdict = 'fine', since = round.now } end
  for _, name in ipairs(round.links.forgotten or {}) do sites[name] = nil end
  for name, site in pairs(sites) do
    local seen = verdicts.seen(round, name)
    if seen.age_ms ~= nil then remember(site, seen, roles) end
    while site.earlier and round.now - site.earlier[1].since >= hour_ms do
      table.remove(site.earlier, 1)
      if #site.earlier == 0 then site.earlier = nil end
    end
    if is_linked and name ~= round.links.self then judge(round, name, site, seen) else sites[name] = nil end
  end
end

--- The value for `schedule.datacenters`.
function verdicts.shown(round)
  local shown = json.object {}
  for name, site in pairs(round.sites) do
    shown[name] = { verdict = site.verdict, since = site.since, taken_over = site.taken_over }
  end
  return shown
end

return verdicts
