--- Gives the web UI a domain on the routers.
local domains = require 'stellwerk/apps/domains'
local func = require 'stellwerk/func'
local releases = require 'stellwerk/apps/releases'
local shape = require 'stellwerk/apps/shape'
local ui = {}

local max_networks = 100

---@class UiButton
---@field domain? any
---@field allow? any

---@param value any
---@return boolean
local function is_network_list(value)
  if type(value) ~= 'table' or #value > max_networks or #value ~= #func.keys(value) then return false end
  return #func.filter(value, function(each) return type(each) == 'string' and #each <= 50 and each:find '^[%x.:]+/?%d*$' ~= nil end) == #value
end

---@param round Round
---@param button UiButton
---@return string?
local function refusal_of(round, button)
  if not shape.is_domain(button.domain) then return ('%s is not a domain name in lower case.'):format(tostring(button.domain)) end
  if button.allow ~= nil and not is_network_list(button.allow) then return ('allow is a list of at most %d networks.'):format(max_networks) end
  local has_router = false
  for _, known in pairs(round.state.hosts) do has_router = has_router or known.router ~= nil end
  if not has_router then return 'No host has a router. Install nginx on one, and run there: stellwerk setup' end
  local holder = domains.holder_of(round, button.domain)
  return holder and ('%s belongs to the app %s. Choose a domain that no app has had.'):format(button.domain, holder)
end

--- Why nobody could log in to this release, or nil.
---@param round Round
---@param app AppState
---@param spec Release
---@return string?
function ui.login_refusal(round, app, spec)
  if not (spec.router or {}).login then return nil end
  if not (round.state.ui or {}).domain then
    return 'With the key login, visitors log in at the web UI, which has no address. An administrator gives it one with: stellwerk ui publish DOMAIN'
  end
  for _, route in ipairs(spec.routes) do
    if domains.of(round, app, route) == domains.all_names then return 'The key login needs a domain. Name one with the key http.' end
  end
  return nil
end

---@param round Round
---@return string?
local function locked_out_note(round)
  local names = func.filter(func.keys(round.apps), function(name)
    return ((releases.held(round.apps[name]) or {}).router or {}).login ~= nil
  end)
  return names[1] and ('Nobody can log in to %s until the web UI has an address again.'):format(table.concat(names, ', '))
end

--- The action `publish-ui`.
---@param round Round
---@param button UiButton
---@return Answer
function ui.publish(round, button)
  local refusal = button.domain ~= nil and refusal_of(round, button)
  if refusal then return { code = 'conflict', error = refusal } end
  local before = round.state.ui or {}
  local state, is_new = { mark = round:mark(), domain = button.domain }, before.domain ~= button.domain
  -- A merge compares these times, and the clock of the former leader may be ahead.
  if before.mark then state.mark.since = math.max(round.now, before.mark.since + 1) end
  round.state.ui = state
  if not state.domain then return { revision = 0, note = locked_out_note(round) } end
  local allow = button.allow or before.allow or {}
  state.since, state.allow, state.port = is_new and state.mark.since or before.since, allow[1] and allow or nil, before.port
  local server = is_new and domains.wildcard_holder_of(round, state.domain) or nil
  local text = 'The app %s has answered for %s until now. A browser that has opened it there may keep its scripts; clear its data of that site first.'
  return { revision = 0, note = server and text:format(server, state.domain) }
end

--- The action `check-ui`.
---@param round Round
---@return Answer
function ui.check(round)
  local behind, lost = round.state.ui and round:behind(round.state.ui.mark, 'routes') or {}, {}
  for name, known in pairs(round.state.hosts) do
    if known.router and not round:host(name).alive then lost[#lost + 1] = name end
  end
  return { revision = 0, behind = behind[1] and behind or nil, lost = lost[1] and lost or nil }
end

--- Hosts without a router need the port for their links.
---@param round Round
function ui.step(round)
  local state = round.state.ui
  if not state or not state.domain then return end
  for _, host in ipairs(round.host_list) do state.port = host.facts and host.facts.https or state.port end
end

--- The app whose default domain would be that of the UI if the cluster had this domain.
---@param round Round
---@param name string
---@return string?
function ui.displaced_by(round, name)
  local before, domain = round.state.domain, (round.state.ui or {}).domain
  round.state.domain = name
  local holder = domain and domains.holder_of(round, domain)
  round.state.domain = before
  return holder
end

return ui
