--- Decides whom the routers admit while several releases of an app can answer: only those whom all of them admit.
local func = require 'stellwerk/func'
local json = require 'stellwerk/json'
local releases = require 'stellwerk/apps/releases'
local silence = require 'stellwerk/apps/silence'
local restrictions = {}

local fields = { 'basicAuth', 'allow', 'login', 'loginExempt' }
--- No client has this address. An empty list would be no restriction.
local nobody = '0.0.0.0'
--- For the routers to reload, or for the agent of one to return.
local confirm_ms = 30000

--- Only the restrictions among the options.
---@param options RouterOptions?
---@return table
function restrictions.of(options)
  local found = {}
  for _, field in ipairs(fields) do found[field] = (options or {})[field] end
  return found
end

---@param a RouterOptions?
---@param b RouterOptions?
---@return boolean
function restrictions.differ(a, b) return json.encode(restrictions.of(a)) ~= json.encode(restrictions.of(b)) end

---@param old string[]?
---@param new string[]?
---@return string[]
local function common(old, new)
  local known = {}
  for _, each in ipairs(old or {}) do known[each] = true end
  return func.filter(new or {}, function(each) return known[each] end)
end

--- `old` with the restrictions of both. A user whose password changes needs the new one, because the old one may have leaked.
---@param old RouterOptions?
---@param new RouterOptions?
---@return RouterOptions?
local function of_both(old, new)
  if not restrictions.differ(old, new) then return old end
  ---@type table, table
  local both, other = func.copy(old or {}), restrictions.of(new)
  if both.basicAuth and other.basicAuth then
    for user in pairs(both.basicAuth) do both.basicAuth[user] = other.basicAuth[user] end
  end
  if both.allow and other.allow then
    both.allow = common(both.allow, other.allow)
    both.allow[1] = both.allow[1] or nobody
  end
  if other.login then
    local exempt = both.login and common(both.loginExempt, other.loginExempt) or other.loginExempt or {}
    both.loginExempt = exempt[1] and exempt or nil
  end
  both.basicAuth, both.allow, both.login = both.basicAuth or other.basicAuth, both.allow or other.allow, both.login or other.login
  return next(both) and both or nil
end

--- The options for the routes of an app, given those of its serving release.
---@param app AppState
---@param options RouterOptions?
---@return RouterOptions?
function restrictions.in_force(app, options)
  local update = releases.update(app)
  if not update then return options end
  ---@type table<integer, true>
  local numbers = { [update.release] = true }
  -- The instances of a superseded update answer until their doors have closed.
  for _, instance in pairs(app.instances) do
    if instance.leaving and instance.ready and not instance.kind and instance.release > (app.release or 0) then numbers[instance.release] = true end
  end
  for _, number in ipairs(func.keys(numbers)) do options = of_both(options, releases.spec(app, number).router) end
  return options
end

--- Whether the routers turn away more visitors during the update than before it.
---@param app AppState
---@param update UpdateState
---@return boolean
function restrictions.are_added(app, update)
  ---@type Release?
  local held = releases.held(app)
  return held ~= nil and held.routes[1] ~= nil and restrictions.differ(held.router, of_both(held.router, releases.spec(app, update.release).router))
end

--- The routers that may still lack the new restrictions, and whether they have had their time.
---@param round Round
---@param app AppState
---@param mark Mark
---@return string[]
---@return boolean
function restrictions.awaited(round, app, mark)
  local names = round:behind(mark, 'routes', app)
  for _, name in ipairs((silence.routers(round, confirm_ms))) do names[#names + 1] = name end
  return names, names[1] ~= nil and round:reached(mark.since + confirm_ms)
end

return restrictions
