--- The default policy for several data centres: borrow, lend, take over and give back. docs/datacenters-scheduler.md.
local borrow = require 'stellwerk/datacenters/borrow'
local cover = require 'stellwerk/datacenters/cover'
local func = require 'stellwerk/func'
local json = require 'stellwerk/json'
local lend = require 'stellwerk/datacenters/lend'
local verdicts = require 'stellwerk/datacenters/verdicts'
local datacenters = {}

local defaults = {
  ask_after_ms = 30000,
  ask_next_ms = 30000,
  lease_ms = 60000,
  reserve = 0.1,
  first_share = 0.1,
  share_step = 0.1,
  notice_ms = 30000,
  unused_ms = 600000,
  linger_ms = 3600000,
  lost_after_ms = 60000,
  witness_ms = 30000,
  own_after_ms = 1800000,
  back_after_ms = 300000,
  back_per_minute = 0.1,
}

local function rules_of(options)
  local rules = func.copy(defaults)
  for name, value in pairs(options) do
    if defaults[name] then
      if type(value) ~= 'number' or not (value >= 0) then error('datacenters.plan: ' .. name .. ' is not a number from 0', 3) end
      rules[name] = value
    elseif name ~= 'input' and name ~= 'previous' and name ~= 'explain' and name ~= 'roles' then
      error('datacenters.plan: there is no option ' .. tostring(name), 3)
    end
  end
  return rules
end

local function roles_of(given)
  local roles = {}
  for name, role in pairs(given or {}) do
    local checked = { name = name }
    for key, value in pairs(role) do checked[key] = value end
    for _, key in ipairs { 'wanted', 'most', 'least', 'total', 'running' } do
      local is_needed = key == 'wanted' or key == 'most'
      checked[key] = type(role[key]) == 'number' and role[key] >= 0 and math.tointeger(role[key]) or nil
      if checked[key] == nil and (is_needed or role[key] ~= nil) then
        error(string.format('datacenters.plan: roles.%s.%s is not a whole number from 0', name, key), 3)
      end
    end
    checked.own = math.max(math.min(checked.wanted, checked.most), checked.least or 0)
    roles[#roles + 1] = checked
  end
  return roles
end

--- The previous leader's clock may have been ahead. Its timers must not stall until this clock has caught up.
local function rewind(state, now)
  for key, value in pairs(state) do
    if type(value) == 'table' and key ~= 'data' then rewind(value, now)
    elseif (key == 'since' or key == 'unknown_since') and type(value) == 'number' and value > now then state[key] = now end
  end
end

--- The room of a site is 1, and an instance takes 1 / `most` of it.
local function take(round, role, count)
  if count > 0 then round.free = round.free - count / math.max(1, role.most) end
end
local function fitting(round, role, reserve)
  return math.max(0, math.floor((round.free - reserve) * role.most + 1e-9))
end

--- A role that gives way gets the remaining room.
local function give_way(round, role, kept)
  local before = kept.run or 0
  local count = math.min(role.own, math.max(fitting(round, role, 0), role.least or 0, before - round.may_stop))
  round.may_stop = math.max(0, round.may_stop - math.max(0, before - count))
  take(round, role, count)
  if count < role.own then round.because(role, '%d give way to other roles', role.own - count) end
  if count < math.min(before, role.own) then round.note('%s gives way: %d of %d run', role.name, count, role.own) end
  return count
end

local function share_room(round, roles, state)
  local sharing, before = {}, 0
  for _, role in ipairs(roles) do
    before = before + (state.roles[role.name].run or 0)
    if not role.gives_way then sharing[#sharing + 1] = role end
  end
  -- The guard holds a schedule that stops half of all instances, whatever other sites say.
  round.may_stop = math.max(1, before // 3)
  for _, role in ipairs(sharing) do take(round, role, role.own) end
  for _, role in ipairs(sharing) do role.spare = fitting(round, role, 0) end
  for _, role in ipairs(sharing) do
    role.taken_over = cover.step(round, role, state.roles[role.name], fitting(round, role, 0))
    take(round, role, role.taken_over)
  end
  for _, role in ipairs(sharing) do
    role.lent = lend.step(round, role, state.roles[role.name], fitting(round, role, round.rules.reserve))
    take(round, role, role.lent)
    role.run = math.min(role.own + role.taken_over + role.lent, math.max(role.most, role.own))
  end
  for _, role in ipairs(sharing) do role.room = fitting(round, role, round.rules.reserve) end
  for _, role in ipairs(roles) do
    if role.gives_way then role.run = give_way(round, role, state.roles[role.name]) end
  end
end

local function put(by_site, site, role, value)
  by_site[site] = by_site[site] or {}
  by_site[site][role] = value
end

--- Runs one round. Returns `{ run, traffic, granted, state, shown, changes, datacenters }`.
function datacenters.plan(options)
  local input, why = options.input, options.explain
  local links = input.datacenters or { self = 'here', now = input.now, uptime_ms = math.huge, others = {} }
  local previous = options.previous or {}
  local roles, changes = roles_of(options.roles), json.array {}
  local state = { changed = previous.changed, sites = func.copy(previous.sites or {}), roles = {} }
  for _, role in ipairs(roles) do state.roles[role.name] = func.copy((previous.roles or {})[role.name] or {}) end
  rewind(state, links.now)
  local round = { links = links, now = links.now, rules = rules_of(options), sites = state.sites, free = 1 }
  function round.note(...) changes[#changes + 1] = string.format(...) end
  function round.because(role, ...)
    if why then why:placed(role.name, '*', string.format(...)) end
  end

  verdicts.step(round, roles, input.datacenters ~= nil)
  for _, role in ipairs(roles) do round.because(role, '%d for own load, %d fit', role.own, role.most) end
  share_room(round, roles, state)

  local plan = { run = {}, traffic = {}, granted = {}, state = state, changes = changes }
  local told = { requests = {}, grants = {}, roles = {} }
  for _, role in ipairs(roles) do
    local name, kept = role.name, state.roles[role.name]
    local running = role.running or math.min(role.run, kept.run or 0)
    local deals = borrow.step(round, role, kept)
    for site, instances in pairs(deals.requests) do
      put(told.requests, site, name, { instances = instances, lease_ms = round.rules.lease_ms })
    end
    for site, instances in pairs(lend.grants(role, kept, running)) do
      put(told.grants, site, name, { instances = instances, data = role.data })
    end
    told.roles[name] = {
      running = running, own = role.own, spare = role.spare, room = role.room or 0, load = role.load, errors = role.errors,
      lent = role.lent, borrowed = deals.borrowed, taken_over = role.taken_over,
    }
    kept.run = role.run
    plan.run[name], plan.traffic[name], plan.granted[name] = role.run, deals.traffic, deals.granted
  end
  plan.datacenters, plan.shown = told, verdicts.shown(round)
  if json.encode(state) ~= json.encode(previous) then state.changed = input.now end
  return plan
end

return datacenters
