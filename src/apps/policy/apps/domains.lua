--- Decides which app has an address: who may claim it, and which app serves it after a move.
local constants = require 'stellwerk/apps/constants'
local func = require 'stellwerk/func'
local releases = require 'stellwerk/apps/releases'
local domains = {}

domains.all_names = constants.any_domain

--- Each is part of the schedule.
local most_delegations = 100

---@class AddressClaim
---@field domain string
---@field path? string Absent for a redirect, which has the whole domain.
---@field process? string Absent for static files.
---@field redirect? string

---@class Holding
---@field app string
---@field claim AddressClaim
---@field serves boolean False if its release is still being deployed.

--- What the sender of an action may do, and asks for.
---@class Sender
---@field roles? string[]|'all' The apps on which it may act. Absent if the scheduler itself acts.
---@field take_from? any `takeFrom` of the button.

--- Whether the routers have an own certificate for the domain, and so redirect to HTTPS.
---@param facts { certified: table<string, true>? }
---@param spec Release
---@param domain string
---@return boolean
function domains.is_certified(facts, spec, domain)
  local names = spec.tls ~= 'off' and facts.certified or {}
  return (names[domain] or names[(domain:gsub('^[^.]+', '*'))]) ~= nil
end

--- The URL at which visitors open a route.
---@param round Round
---@param host string A host with a router.
---@param facts table Those of such a host.
---@param domain string
---@param path string
---@param https integer | false | nil The port, if the router itself terminates TLS for the domain.
---@return string
function domains.url(round, host, facts, domain, path, https)
  https = facts.fronted and domain ~= domains.all_names and 443 or https
  local port = https or round.state.hosts[host].router
  local authority = (domain == domains.all_names and host or domain) .. (port == (https and 443 or 80) and '' or ':' .. port)
  return (https and 'https://' or 'http://') .. domains.address(authority, path)
end

--- The app whose stage this one is, or nil. `stagePattern` of src/http/access/covered-roles.ts describes the name.
---@param name string
---@return string?
function domains.production_of(name)
  return not (name:find '%-_' or name:find '%-$') and name:match '^([%l%d][%l%d-]*)_[%l%d][%l%d-]*$' or nil
end

--- `rehearsedBy` of src/http/access/covered-roles.ts.
---@param name string
---@return string?
function domains.rehearsed_by(name)
  local owner = domains.production_of(name)
  return owner and (owner .. '_' .. constants.rehearsal_stage):sub(1, 32) == name and owner or nil
end

--- `labelOf` of src/apps/model/stages.ts.
---@param name string
---@return string
local function label_of(name) return domains.rehearsed_by(name) or (name:gsub('_', name:find '_' == 3 and '-' or '--')) end

---@param round Round
---@param app AppState
---@param route { domain: string?, suffix: string? }
---@return string
function domains.of(round, app, route)
  local suffix = route.suffix and '-' .. route.suffix or ''
  return route.domain or round.state.domain and label_of(app.name) .. suffix .. '.' .. round.state.domain or domains.all_names
end

---@param domain string
---@param path string?
---@return string
function domains.address(domain, path) return (path or '/') == '/' and domain or domain .. path end

---@param claim AddressClaim
---@return string
local function address_of(claim) return domains.address(claim.domain, claim.path) end

--- All addresses that the release names.
---@param round Round
---@param app AppState
---@param spec Release
---@return AddressClaim[]
local function wishes(round, app, spec)
  local found = {}
  if domains.rehearsed_by(app.name) then return found end
  for _, route in ipairs(spec.routes) do
    local domain = domains.of(round, app, route)
    for path in pairs(spec.static) do found[#found + 1] = { domain = domain, path = path } end
    if route.process then found[#found + 1] = { domain = domain, path = route.path, process = route.process } end
  end
  local first = spec.routes[1]
  for _, domain in ipairs(first and spec.redirects or {}) do
    found[#found + 1] = { domain = domain, redirect = domains.address(domains.of(round, app, first), first.path) }
  end
  return found
end

--- The release that serves or was stopped, then the one that is being deployed.
---@param app AppState
---@return Release[]
function domains.specs_of(app)
  ---@type UpdateState?, Release[]
  local update, specs = releases.update(app), { releases.held(app) }
  if update and update.release ~= app.release then specs[#specs + 1] = releases.spec(app, update.release) end
  return specs
end

--- When the app has taken the claim from the other one, or 0. A domain moves with all its paths.
---@param app AppState
---@param other string
---@param claim AddressClaim
---@return number
local function taken_at(app, other, claim)
  local at = 0
  for _, address in ipairs(app.taken and { claim.domain, address_of(claim) } or {}) do
    local taking = app.taken[address]
    if taking and taking.from[other] then at = math.max(at, taking.at) end
  end
  return at
end

--- The app that was the last to take the claim from this one, or nil.
---@param round Round
---@param app AppState
---@param claim AddressClaim
---@return string?
function domains.taker_of(round, app, claim)
  local taker, latest = nil, 0
  for _, other in ipairs(round.takers) do
    local at = taken_at(other, app.name, claim)
    if at > latest and at > taken_at(app, other.name, claim) then taker, latest = other.name, at end
  end
  return taker
end

--- The addresses of the release, without those that have moved to other apps.
---@param round Round
---@param app AppState
---@param spec Release
---@return AddressClaim[]
function domains.claims(round, app, spec)
  return func.filter(wishes(round, app, spec), function(claim) return not domains.taker_of(round, app, claim) end)
end

--- The claims of all apps, by domain.
---@param round Round
---@return table<string, Holding[]>
local function holdings(round)
  local found = {}
  for name, app in pairs(round.apps) do
    for _, spec in ipairs(domains.specs_of(app)) do
      for _, claim in ipairs(domains.claims(round, app, spec)) do
        found[claim.domain] = found[claim.domain] or {}
        table.insert(found[claim.domain], { app = name, claim = claim, serves = spec == releases.held(app) })
      end
    end
  end
  return found
end

---@param path string?
---@param prefix string?
---@return boolean
local function is_below(path, prefix) return (prefix or '/') == '/' or ((path or '') .. '/'):sub(1, #prefix + 1) == prefix .. '/' end

--- The domain, then the wildcards that match it, longest first.
---@param domain string
---@return string[]
local function matching(domain)
  local names, rest = { domain }, domain:match '%.(.*)'
  while rest do
    if '*.' .. rest ~= domain then names[#names + 1] = '*.' .. rest end
    rest = rest:match '%.(.*)'
  end
  return names
end

--- The apps that now get the requests which the claim would get. If there are none, those that share its domain.
---@param held table<string, Holding[]>
---@param claim AddressClaim
---@return string[] apps
---@return string? domain The domain or wildcard by which they have it.
local function owners_of(held, claim)
  for _, must_cover in ipairs { true, false } do
    for _, domain in ipairs(matching(claim.domain)) do
      local found = func.filter(held[domain] or {}, function(each) return not must_cover or is_below(claim.path, each.claim.path) end)
      if found[1] then return func.map(found, function(each) return each.app end), domain end
    end
  end
  return {}, nil
end

--- The claims for the routers. Until a first release serves, it gets no requests that another app would answer.
---@param round Round
---@param app AppState
---@param spec Release
---@return AddressClaim[]
function domains.routed(round, app, spec)
  local claims, served = domains.claims(round, app, spec), {}
  if releases.held(app) then return claims end
  for domain, held in pairs(holdings(round)) do served[domain] = func.filter(held, function(each) return each.serves end) end
  return func.filter(claims, function(claim)
    return not (owners_of(served, claim)[1] or owners_of(served, { domain = domains.all_names, path = claim.path })[1])
  end)
end

--- An app that has exactly this domain, or is being deployed with it.
---@param round Round
---@param domain string
---@return string?
function domains.holder_of(round, domain) return ((holdings(round)[domain] or {})[1] or {}).app end

--- An app that gets the requests for this domain if no other one has it.
---@param round Round
---@param domain string
---@return string?
function domains.wildcard_holder_of(round, domain) return owners_of(holdings(round), { domain = domain, path = '/' })[1] end

---@param sender Sender
---@param name string
---@return boolean
local function may_act(sender, name)
  name = domains.rehearsed_by(name) or name
  local roles, production = sender.roles, domains.production_of(name)
  local function covers(role) return role == name or production ~= nil and (role == production or role == production .. '_') end
  return roles == 'all' or type(roles) == 'table' and func.filter(roles, covers)[1] ~= nil
end

domains.may_act = may_act

---@param owner AppState
---@param name string
---@param claim AddressClaim
---@return boolean
local function has_delegated(owner, name, claim)
  for address, apps in pairs(owner.delegated or {}) do
    local domain, path = address:match '^([^/]*)(.*)$'
    local is_covered = domain == claim.domain and is_below(claim.path, path ~= '' and path or nil)
    if is_covered and func.filter(apps, function(each) return each == name end)[1] then return true end
  end
  return false
end

--- An app whose consent the new claim lacks, and the domain by which it has the address.
---@param round Round
---@param app AppState
---@param held table<string, Holding[]>
---@param claim AddressClaim
---@param sender Sender
---@return string?, string?
local function missing_consent(round, app, held, claim, sender)
  local function lacking(owners)
    for _, name in ipairs(owners) do
      if name == app.name or may_act(sender, name) or has_delegated(round.apps[name], app.name, claim) then return nil end
    end
    return owners[1]
  end
  local label, rest = claim.domain:match '^([^.]*)%.(.*)$'
  local named = rest and rest == round.state.domain and round.apps[label]
  local holder = named and not named.removed and label or rest == round.state.domain and label == label_of(app.name) and app.name
  if holder then
    -- An app has its default domain even while it does not use it. It does not depend on the owner of a wildcard.
    if not lacking { holder } then return nil end
    if not held[claim.domain] then return holder, claim.domain end
  end
  local owners, domain = owners_of(held, claim)
  if lacking(owners) then return owners[1], domain end
  -- A wildcard also gets the paths that the exact domains below it leave free.
  for other in pairs(label == '*' and held or {}) do
    if other:sub(-#rest - 1) == '.' .. rest and other ~= claim.domain then
      local covering = func.filter(held[other], function(each) return is_below(claim.path, each.claim.path) end)
      local owner = not covering[1] and lacking(func.map(held[other], function(each) return each.app end))
      if owner then return owner, other end
    end
  end
  return nil
end

--- The apps of `takeFrom` as a set, or nil and the reason for a refusal.
---@param round Round
---@param app AppState
---@param sender Sender
---@return table<string, true>?, string?
local function givers_of(round, app, sender)
  local givers = {}
  for _, name in ipairs(type(sender.take_from) == 'table' and sender.take_from or {}) do
    if type(name) ~= 'string' or not round.apps[name] or name == app.name then return nil, ('--take-from: there is no other app %s.'):format(tostring(name)) end
    if not may_act(sender, name) then return nil, ('--take-from needs the right to act on both %s and %s.'):format(name, app.name) end
    givers[name] = true
  end
  return givers
end

---@param claim AddressClaim
---@param holder string
---@return string
local function conflict_text(claim, holder)
  if claim.domain == domains.all_names then
    return ('The app %s answers for all names. Set http in stellwerk.yaml, or run stellwerk setup --domain NAME.'):format(holder)
  end
  return ('%s belongs to the app %s. Choose another name in stellwerk.yaml, or move it to this app: stellwerk deploy --take-from %s'):format(
    address_of(claim), holder, holder)
end

--- Why a stage cannot have the release, or nil. No right lets it have an address of production.
---@param round Round
---@param app AppState
---@param spec Release
---@param sender Sender
---@return string?
local function stage_problem(round, app, spec, sender)
  local name = domains.production_of(app.name)
  if not name then return nil end
  for _, giver in ipairs(type(sender.take_from) == 'table' and sender.take_from or {}) do
    if giver == name then return 'A stage cannot take addresses from production.' end
  end
  local production = round.apps[name] or { name = name }
  local reserved = { [domains.of(round, production, {})] = true }
  for _, each in ipairs(round.apps[name] and domains.specs_of(production) or {}) do
    for _, claim in ipairs(wishes(round, production, each)) do
      for _, domain in ipairs(matching(claim.domain)) do reserved[domain] = true end
    end
  end
  for _, claim in ipairs(wishes(round, app, spec)) do
    if claim.domain == domains.all_names then
      return 'A stage needs a domain of its own. Run stellwerk setup --domain NAME, or set http below stages in stellwerk.yaml.'
    elseif reserved[claim.domain] then
      return ('%s belongs to %s, so its stage cannot have it. Set another domain below stages in stellwerk.yaml.'):format(claim.domain, name)
    end
  end
  return nil
end

---@class Admission
---@field refusal? string
---@field takes table<string, string> The app from which the release takes each address.
---@field warnings string[]
---@field doubts? string[] Each needs the user's consent.

--- Decides whether the release gets its addresses.
---@param round Round
---@param app AppState
---@param spec Release
---@param sender Sender
---@return Admission
function domains.admit(round, app, spec, sender)
  local result, held, added = { takes = {}, warnings = {} }, holdings(round), {}
  local givers, problem = givers_of(round, app, sender)
  problem = stage_problem(round, app, spec, sender) or problem
  for _, route in ipairs(spec.routes) do
    if route.suffix and not (round.state.domain and #label_of(app.name) + #route.suffix < 63) then
      local fix = round.state.domain and 'is too long. Shorten it' or 'needs a domain of the cluster. Run stellwerk setup --domain NAME'
      problem = ('The address +%s %s, or set another one with http in stellwerk.yaml.'):format(route.suffix, fix)
    end
  end
  if problem or not givers then return { refusal = problem, takes = {}, warnings = {} } end
  for _, claim in ipairs(wishes(round, app, spec)) do
    local address, taker = address_of(claim), domains.taker_of(round, app, claim)
    ---@type Holding[]
    local same = func.filter(held[claim.domain] or {}, function(each) return each.claim.path == claim.path or claim.redirect or each.claim.redirect end)
    local is_own = func.filter(same, function(each) return each.app == app.name and each.serves and each.claim.path == claim.path end)[1]
    if claim.domain == (round.state.ui or {}).domain then
      result.refusal = ('%s is the address of the web UI. Set another domain with http in stellwerk.yaml.'):format(claim.domain)
    elseif taker and not givers[taker] then
      local text = '%s has moved to the app %s and stays there. To move it back: stellwerk deploy --take-from %s'
      result.warnings[#result.warnings + 1] = text:format(address, taker, taker)
    else
      result.takes[address] = taker
      for _, each in ipairs(same) do
        if givers[each.app] then
          result.takes[address] = each.app
        elseif not is_own and each.app ~= app.name then
          result.refusal = result.refusal or conflict_text(claim, each.app)
        end
      end
      if not is_own and not result.takes[address] then added[#added + 1] = claim end
    end
  end
  for _, claim in ipairs(sender.roles and added or {}) do
    local owner, domain = missing_consent(round, app, held, claim, sender)
    if owner and not result.refusal then
      result.refusal = ('%s is part of %s, which belongs to the app %s. Someone who may act on %s can allow it: stellwerk domains delegate %s %s %s'):format(
        address_of(claim), domain, owner, owner, owner, (address_of(claim):gsub('^%*.*', "'%0'")), app.name)
    end
  end
  for address, giver in pairs(result.takes) do
    if spec.tls == 'off' and (releases.spec(round.apps[giver], round.apps[giver].release) or spec).tls ~= 'off' and not address:find '/' then
      result.doubts = result.doubts or {}
      table.insert(result.doubts, ('%s loses https, because this app has tls: off.'):format(address))
    end
  end
  return result
end

--- The field `takes` of an update.
---@param round Round
---@param app AppState
---@param takes table<string, string>
---@return table<string, Taking>?
function domains.takings(round, app, takes)
  local found = {}
  for address, giver in pairs(takes) do
    -- The apps that have lost it earlier may still name it.
    local from = func.copy(((round.apps[giver].taken or {})[address] or {}).from or {})
    from[giver], from[app.name] = true, nil
    found[address] = { at = round.now, from = from }
  end
  return next(found) and found or nil
end

--- Moves the addresses of the update to its app. Call it when the release begins to serve.
---@param round Round
---@param app AppState
---@param update UpdateState
function domains.take(round, app, update)
  for address, taking in pairs(update.takes or {}) do
    app.taken = app.taken or {}
    app.taken[address] = { at = round.now, from = taking.from }
    round:note(app, 'takes ' .. address)
  end
  update.takes = nil
end

--- Gives up the taken addresses that the serving releases no longer name, so that their former apps serve them again.
---@param round Round
function domains.settle(round)
  round.takers = {}
  for _, app in pairs(round.apps) do
    local serving, kept = app.taken and releases.held(app), {}
    for _, claim in ipairs(serving and wishes(round, app, serving) or {}) do kept[address_of(claim)] = app.taken[address_of(claim)] end
    app.taken = next(kept) and kept or nil
    if app.taken then table.insert(round.takers, app) end
  end
  for _, app in pairs(round.apps) do
    local serving, moved = round.takers[1] and releases.held(app), {}
    for _, claim in ipairs(serving and wishes(round, app, serving) or {}) do moved[address_of(claim)] = domains.taker_of(round, app, claim) end
    app.moved = next(moved) and moved or nil
  end
end

---@class DelegateButton
---@field address? any
---@field to? any
---@field remove? any

--- The action `delegate`. It has an effect only on addresses that the app has when the other one claims them.
---@param round Round
---@param app AppState
---@param button DelegateButton
---@return Answer
function domains.delegate(round, app, button)
  local address, to = button.address, button.to
  if type(address) ~= 'string' or #address > 500 or not address:find '^[%l%d*_][%g]*$' then
    return { code = 'invalid', error = 'The address must be DOMAIN or DOMAIN/PATH.' }
  end
  if type(to) ~= 'string' or #to > 32 or not (to:find '^[%l%d][%l%d-]*$' or domains.production_of(to)) then
    return { code = 'invalid', error = tostring(to) .. ' cannot be the name of an app.' }
  end
  local delegated = func.copy(app.delegated or {})
  local apps = func.filter(delegated[address] or {}, function(each) return each ~= to end)
  if button.remove then
    if #apps == #(delegated[address] or {}) then return { code = 'not-found', error = ('%s has not delegated %s to %s.'):format(app.name, address, to) } end
  else
    local domain, path = address:match '^([^/]*)(.*)$'
    local stranger = { name = '' }
    local claim, held = { domain = domain, path = path ~= '' and path or '/' }, holdings(round)
    local needs_consent = missing_consent(round, stranger, held, claim, {})
    if not needs_consent or missing_consent(round, stranger, held, claim, { roles = { app.name } }) then
      return { code = 'forbidden', error = ('%s does not belong to the app %s.'):format(address, app.name) }
    end
    if #func.keys(delegated) + #apps >= most_delegations then
      return { code = 'limit', error = ('An app has at most %d delegations.'):format(most_delegations) }
    end
    apps[#apps + 1] = to
  end
  delegated[address] = apps[1] and apps or nil
  app.delegated = next(delegated) and delegated or nil
  return {}
end

return domains
