--- Maps domains and paths to doors and static files. The result is the role `router`.
local copied = require 'stellwerk/apps/copied'
local domains = require 'stellwerk/apps/domains'
local pairing = require 'stellwerk/apps/pairing'
local releases = require 'stellwerk/apps/releases'
local restrictions = require 'stellwerk/apps/restrictions'
local sleep = require 'stellwerk/apps/sleep'
local router = {}

local all_names, domain_of, address, claims, specs_of = domains.all_names, domains.of, domains.address, domains.claims, domains.specs_of

--- Omits the addresses that have moved to other apps, unless they are among `takes`.
function router.urls(round, app, spec, takes)
  local urls, host = {}, nil
  for name, known in pairs(#spec.routes > 0 and not domains.rehearsed_by(app.name) and round.state.hosts or {}) do
    if known.router then host = name break end
  end
  for _, route in ipairs(host and spec.routes or {}) do
    local domain = domain_of(round, app, route)
    local facts = round:host(host).facts or {}
    local https = domains.is_certified(facts, spec, domain) and (facts.https or 443)
    -- The login refuses plain HTTP.
    if domain ~= all_names and (copied.options(round, app, spec, spec.router) or {}).login then https = (round.state.ui or {}).port or 443 end
    if (takes or {})[address(domain, route.path)] or not domains.taker_of(round, app, { domain = domain, path = route.path }) then
      urls[#urls + 1] = domains.url(round, host, facts, domain, route.path, https)
    end
  end
  return urls
end

--- A process that has passed its volume on cannot answer any more. Its successor gets the requests if it has the route.
local function target_of(round, app, claim, next_spec)
  local successor = (app.processes[claim.process or ''] or {}).successor
  for _, coming in ipairs(successor and next_spec and claims(round, app, next_spec) or {}) do
    if coming.process == successor and coming.domain == claim.domain and coming.path == claim.path then return successor end
  end
  return claim.process
end

local function location_of(app, process, spec, in_force)
  local location, options = { app = app.name, process = process, door = app.doors[process], router = in_force }, in_force or {}
  location[(options.basicAuth or options.allow or options.login) and 'restricted_limits' or 'limits'] = spec.limits
  local program = spec.processes[process or ''] or {}
  location.wakes = sleep.after_ms(app, spec, process) and true
  local port = program.metrics and program.metrics.port
  if program.metrics and (not port or port == program.port or port == program.preferredPort) then location.metrics = program.metrics.path end
  return location
end

--- What the router gets of a distrusted release. Its restrictions stay, because a pause ends before nginx has reloaded.
local function addresses_only(spec)
  local guards = restrictions.of(spec.router)
  return { tls = spec.tls, limits = spec.limits, routes = spec.routes, router = next(guards) and guards or nil, processes = {}, static = {} }
end

--- Both sites of a pair have the way to the other one, so that a switch needs no reload of nginx.
---@param round table
---@param app table
---@param spec Release
---@param domain string
---@return table?
local function forward_of(round, app, spec, domain)
  local routers = app.standby and app.standby.routers
  -- The other site does not know a name below the domain of this cluster, unless the release states it.
  local is_local = false
  for _, route in ipairs(routers and routers.domain ~= round.state.domain and spec.routes or {}) do
    if domain == domain_of(round, app, { suffix = route.suffix }) then is_local = true end
  end
  for _, route in ipairs(spec.routes) do
    if route.domain == domain then is_local = false end
  end
  return routers and routers.addresses[1] and not is_local and { addresses = routers.addresses, http = routers.http, https = routers.https } or nil
end

--- The routed processes that are scaled to 0, for which a visitor would wait in vain, and whether nothing else answers.
local function scaled_down(app, spec, own)
  local names, is_all = {}, not next(spec.static)
  for _, claim in ipairs(releases.update(app) and {} or own) do
    if claim.path and not claim.redirect then
      local process = app.processes[claim.process or '']
      if process and process.wanted == 0 and not sleep.after_ms(app, spec, claim.process) then names[claim.process] = true else is_all = false end
    end
  end
  return next(names) and names, is_all and next(names) ~= nil
end

function router.role(round)
  local role = { template = 'stellwerk/router', sites = {}, paused = {}, files = {} }
  for name, app in pairs(round.apps) do
    local specs, files, is_standby = specs_of(app), {}, app.standby and app.standby.role == 'standby'
    local own, is_stopped = specs[1] and domains.routed(round, app, specs[1]) or {}, not app.release and releases.held(app)
    if is_stopped then specs[1] = addresses_only(specs[1]) end
    local options = specs[1] and copied.options(round, app, specs[1], restrictions.in_force(app, specs[1].router))
    for _, claim in ipairs(own) do
      local site = role.sites[claim.domain] or { tls = specs[1].tls, redirect = claim.redirect, locations = {}, standby = true }
      role.sites[claim.domain], site.standby = site, is_standby and site.standby or nil
      if claim.path and not site.redirect then
        local process = target_of(round, app, claim, specs[2])
        site.locations[claim.path] = location_of(app, process, specs[1], options)
        site.locations[claim.path].forward = forward_of(round, app, specs[1], claim.domain)
        if claim.path == '/' then site.tls = specs[1].tls end
      end
    end
    if (releases.update(app) or {}).restricting then specs[2] = nil end
    -- Pages of each of these releases may be open in a browser.
    specs[#specs + 1] = app.old_files
    for _, spec in ipairs(specs) do
      if next(spec.static) then
        files[#files + 1] = { image = spec.image, static = spec.static, confirmedFolders = spec.confirmedFolders, former = spec == app.old_files or nil }
      end
    end
    if files[1] and app.purged and app.purged == app.release then files[1].purged = true end
    role.files[name], role.paused[name] = files[1] and files, app.paused and app.paused.message or is_stopped and '' or nil
    local down, is_all_down
    if specs[1] then down, is_all_down = scaled_down(app, specs[1], own) end
    local state = is_standby and 'elsewhere' or pairing.holds_back(app) and 'moving' or app.closed and 'starting' or app.halt and 'stopped'
      or app.starting and not app.starting.serves and not app.paused and 'starting' or is_all_down and not app.paused and 'stopped'
    if state then
      role.states = role.states or {}
      role.states[name], role.paused[name] = state, role.paused[name] or ''
    elseif down then
      role.stopped = role.stopped or {}
      role.stopped[name] = down
    end
  end
  local ui = round.state.ui or {}
  if ui.domain then role.sites[ui.domain] = { tls = 'auto', locations = {}, ui = { allow = ui.allow } } end
  return role
end

return router
