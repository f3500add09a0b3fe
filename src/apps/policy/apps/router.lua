--- Maps domains and paths to doors and static files. The result is the role `router`.
local publish = require 'stellwerk/apps/publish'
local releases = require 'stellwerk/apps/releases'
local router = {}

local all_names = '_'

local function domain_of(round, app, route) return route.domain or round.state.domain and app.name .. '.' .. round.state.domain or all_names end

local function address(domain, path) return path == '/' and domain or domain .. path end

--- What the release claims: a list of `{ domain, path, [process] }`, or `{ domain, redirect }`.
local function claims(round, app, spec)
  local found = {}
  for _, route in ipairs(spec.routes) do
    local domain = domain_of(round, app, route)
    for path in pairs(spec.static) do found[#found + 1] = { domain = domain, path = path } end
    if route.process then found[#found + 1] = { domain = domain, path = route.path, process = route.process } end
  end
  local first = spec.routes[1]
  for _, domain in ipairs(first and spec.redirects or {}) do
    found[#found + 1] = { domain = domain, redirect = address(domain_of(round, app, first), first.path) }
  end
  return found
end

--- The release that serves, then the one that is being deployed.
local function specs_of(app)
  local update, specs = releases.update(app), { releases.spec(app, app.release) }
  if update and update.release ~= app.release then specs[#specs + 1] = releases.spec(app, update.release) end
  return specs
end

function router.urls(round, app, spec)
  local urls, host, port = {}, nil, nil
  for name, known in pairs(#spec.routes > 0 and round.state.hosts or {}) do
    if known.router then host, port = name, known.router break end
  end
  for index, route in ipairs(host and spec.routes or {}) do
    local domain = domain_of(round, app, route)
    urls[index] = 'http://' .. address((domain == all_names and host or domain) .. (port == 80 and '' or ':' .. port), route.path)
  end
  return urls
end

--- Why the release cannot have its addresses, or nil.
function router.conflict(round, app, spec)
  local own = claims(round, app, spec)
  for name, other in pairs(round.apps) do
    for _, other_spec in ipairs(name ~= app.name and specs_of(other) or {}) do
      for _, theirs in ipairs(claims(round, other, other_spec)) do
        for _, claim in ipairs(own) do
          if claim.domain == theirs.domain and (claim.path == theirs.path or claim.redirect or theirs.redirect) then
            if claim.domain == all_names then
              return ('The app %s answers for all names. Set http in stellwerk.yaml, or run stellwerk setup --domain NAME.'):format(name)
            end
            return ('%s belongs to the app %s. Choose another name in stellwerk.yaml.'):format(address(claim.domain, claim.path or '/'), name)
          end
        end
      end
    end
  end
  return publish.conflict(round, app, spec)
end

--- A process that has passed its volume on cannot answer any more. Its successor gets the requests if it has the route.
local function target_of(round, app, claim, next_spec)
  local successor = (app.processes[claim.process or ''] or {}).successor
  for _, coming in ipairs(successor and next_spec and claims(round, app, next_spec) or {}) do
    if coming.process == successor and coming.domain == claim.domain and coming.path == claim.path then return successor end
  end
  return claim.process
end

--- An agent of version 0.2.0 ignores `router`, but omits a location without `limits`. So it serves no restricted app.
local function location_of(app, process, spec)
  local location, options = { app = app.name, process = process, door = app.doors[process], router = spec.router }, spec.router or {}
  location[(options.basicAuth or options.allow) and 'restricted_limits' or 'limits'] = spec.limits
  return location
end

function router.role(round)
  local role = { template = 'stellwerk/router', sites = {}, paused = {}, files = {} }
  for name, app in pairs(round.apps) do
    local specs, files = specs_of(app), {}
    for _, claim in ipairs(specs[1] and claims(round, app, specs[1]) or {}) do
      local site = role.sites[claim.domain] or { tls = specs[1].tls, redirect = claim.redirect, locations = {} }
      role.sites[claim.domain] = site
      if claim.path and not site.redirect then
        local process = target_of(round, app, claim, specs[2])
        site.locations[claim.path] = location_of(app, process, specs[1])
        if claim.path == '/' then site.tls = specs[1].tls end
      end
    end
    -- Pages of each of these releases may be open in a browser.
    specs[#specs + 1] = app.old_files
    for _, spec in ipairs(specs) do
      if next(spec.static) then files[#files + 1] = { image = spec.image, static = spec.static } end
    end
    role.files[name], role.paused[name] = files[1] and files, app.paused and app.paused.message
  end
  return role
end

return router
