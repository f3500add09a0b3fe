--- The variables that tell a program about its app: the address, the release, the commit and the stage.
local domains = require 'stellwerk/apps/domains'
local func = require 'stellwerk/func'
local json = require 'stellwerk/json'
local releases = require 'stellwerk/apps/releases'
local variables = {}

--- The first address at which the routers will serve the release. A certificate that is still to come counts.
---@param round Round
---@param app AppState
---@param spec Release
---@param process? string Only the addresses of this one count.
---@return string url
---@return string domain
local function address_of(round, app, spec, process)
  local route = func.filter(spec.routes, function(each) return (not process or each.process == process) and not (each.domain or ''):find '^%*' end)[1]
  local routers = func.filter(round.host_list, function(host) return (round.state.hosts[host.name] or {}).router ~= nil end)
  local host, living = routers[1], func.filter(routers, function(each) return each.facts ~= nil end)[1]
  if not route or not host then return '', '' end
  local domain, facts = domains.of(round, app, route), living and living.facts or {}
  local is_secure = domain ~= domains.all_names and ((spec.router or {}).login or spec.tls == 'own' or spec.tls == 'auto' and facts.acme)
    or domains.is_certified(facts, spec, domain)
  local url = domains.url(round, host.name, facts, domain, route.path, is_secure and (facts.https or 443))
  return url, domain == domains.all_names and host.name or domain
end

---@param round Round
---@param app AppState
---@param number integer
---@param spec Release
---@return LoadedRelease
local function with_variables(round, app, number, spec)
  local loaded, url, domain = {}, address_of(round, app, spec)
  for key, value in pairs(spec) do loaded[key] = value end
  loaded.variables = {
    STELLWERK_URL = url,
    STELLWERK_DOMAIN = domain,
    STELLWERK_RELEASE = tostring(number),
    STELLWERK_COMMIT = spec.commit or '',
    STELLWERK_STAGE = domains.production_of(app.name) and not domains.rehearsed_by(app.name) and app.name:match '_(.*)' or 'production',
  }
  for kind, suffix in json.encode(spec):gmatch '%${STELLWERK_(%u+)_([%u%d_]+)}' do
    local name = ('STELLWERK_%s_%s'):format(kind, suffix)
    if (kind == 'URL' or kind == 'DOMAIN') and not loaded.variables[name] then
      local process = suffix:lower():gsub('_', '-')
      loaded.variables[name] = spec.processes[process] and (select(kind == 'URL' and 1 or 2, address_of(round, app, spec, process)))
    end
  end
  return loaded
end

--- The release as it would be in the state. One that is there already keeps its number.
---@param round Round
---@param app AppState
---@param spec LoadedRelease
---@return LoadedRelease
function variables.planned(round, app, spec)
  if spec.variables then return spec end
  local serving = releases.spec(app, app.release)
  local is_serving = serving and json.encode(with_variables(round, app, app.release, spec)) == json.encode(serving)
  return is_serving and serving or with_variables(round, app, app.numbered + 1, spec)
end

--- Copies a release into the state, unless it is in use. Its variables are fixed now, because a later change would restart
-- all of its instances at once.
---@param round Round
---@param app AppState
---@param number integer
---@param spec Release
function variables.load_release(round, app, number, spec)
  app.specs['r' .. number] = releases.spec(app, number) or func.copy(with_variables(round, app, number, spec))
end

return variables
