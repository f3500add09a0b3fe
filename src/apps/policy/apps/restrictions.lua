--- Decides whom the routers admit while several releases of an app can answer: only those whom all of them admit.
local func = require 'stellwerk/func'
local json = require 'stellwerk/json'
local networks = require 'stellwerk/apps/networks'
local releases = require 'stellwerk/apps/releases'
local silence = require 'stellwerk/apps/silence'
local restrictions = {}

local fields = { 'basicAuth', 'allow', 'login', 'loginExempt' }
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

--- The restrictions that admit only the visitors whom both admit.
---@param a RouterOptions
---@param b RouterOptions
---@return RouterOptions
function restrictions.both(a, b)
  ---@type RouterOptions
  local result = { basicAuth = a.basicAuth or b.basicAuth, allow = a.allow or b.allow, login = a.login or b.login }
  if a.allow and b.allow then result.allow = networks.common(a.allow, b.allow) end
  if a.basicAuth and b.basicAuth then
    result.basicAuth = {}
    for user, hash in pairs(a.basicAuth) do result.basicAuth[user] = b.basicAuth[user] == hash and hash or nil end
  end
  local exempt = a.login and a.loginExempt or b.login and b.loginExempt or {}
  if a.login and b.login then exempt = networks.overlap(a.loginExempt or {}, b.loginExempt or {}, function(path) return path .. '/' end) end
  result.loginExempt = exempt[1] and exempt or nil
  return result
end

--- `options` with the restrictions of `other` in place of its own.
---@param options RouterOptions?
---@param other RouterOptions
---@return RouterOptions?
function restrictions.replaced(options, other)
  ---@type table, table
  local result, given = func.copy(options or {}), func.copy(other)
  for _, field in ipairs(fields) do result[field] = given[field] end
  return next(result) and result or nil
end

--- `old` with the restrictions of both. A user whose password changes needs the new one, because the old one may have leaked.
---@param old RouterOptions?
---@param new RouterOptions?
---@return RouterOptions?
local function of_both(old, new)
  if not restrictions.differ(old, new) then return old end
  local both = restrictions.both(old or {}, new or {})
  for user in pairs(old and new and new.basicAuth and old.basicAuth or {}) do both.basicAuth[user] = assert(new).basicAuth[user] end
  return restrictions.replaced(old, both)
end

--- The options for the routes of an app, given those of its serving release.
---@param app AppState
---@param options RouterOptions?
---@return RouterOptions?
function restrictions.in_force(app, options)
  local update, serving = releases.update(app), releases.spec(app, app.release)
  ---@type table<integer, true>
  local numbers = update and { [update.release] = true } or {}
  -- The instances of a failed or superseded update answer until their doors have closed.
  for _, instance in pairs(app.instances) do
    local is_later = instance.ready and not instance.kind and instance.release > (app.release or 0)
    if is_later and not (serving and releases.alike(releases.spec(app, instance.release), serving, instance.process)) then numbers[instance.release] = true end
  end
  for _, number in ipairs(func.keys(numbers)) do options = of_both(options, releases.spec(app, number).router) end
  return options
end

---@param spec Release
---@return string[]
local function keys_of(spec)
  local options = spec.router or {}
  return func.keys { ['basic-auth'] = options.basicAuth, allow = options.allow, login = options.login }
end

--- Call it before the removal of an app. Its volumes may stay, and a later release would show their data.
---@param app AppState
function restrictions.remember(app)
  ---@type Release?
  local held = releases.held(app)
  if held then app.restricted = keys_of(held)[1] and keys_of(held) or nil end
end

--- A doubt if the release has fewer restrictions than the app had before its removal, or nil.
---@param app AppState
---@param spec Release
---@return string?
function restrictions.doubt(app, spec)
  if not app.restricted or releases.held(app) or not next(app.volumes) or not spec.routes[1] then return nil end
  local own = table.concat(keys_of(spec), ' ')
  local lacking = func.filter(app.restricted, function(key) return not own:find(key, 1, true) end)
  local text = '%s had %s before its removal, and this release does not. It shows the data of its volumes to visitors who were kept out.'
  return lacking[1] and text:format(app.name, table.concat(lacking, ' and '))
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
