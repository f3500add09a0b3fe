--- Decides whether a release can have the ports that it publishes, and describes them.
local func = require 'stellwerk/func'
local releases = require 'stellwerk/apps/releases'
local publish = {}

---@class Publication
---@field text string `PORT/PROTOCOL`
---@field port integer
---@field process string
---@field target string `PORT/PROTOCOL` in the container.

---@param spec Release?
---@return Publication[]
local function publications(spec)
  local found = {}
  for name, process in pairs(spec and spec.processes or {}) do
    for _, each in ipairs(process.publish or {}) do
      local suffix = '/' .. each.protocol
      found[#found + 1] = { text = each.port .. suffix, port = each.port, process = name, target = each.target .. suffix }
    end
  end
  return found
end

--- The app that has each port in its serving or stopped release, or in the one that is being deployed.
---@param round Round
---@param except string The name of an app.
---@return table<string, string>
local function owners(round, except)
  local found = {}
  for name, app in pairs(round.apps) do
    ---@type UpdateState?
    local update = releases.update(app)
    for _, number in pairs(name ~= except and { serving = app.release or app.stopped, coming = update and update.release } or {}) do
      for _, each in ipairs(publications(releases.spec(app, number))) do found[each.text] = name end
    end
  end
  return found
end

---@param host Host A routing host.
---@param app AppState
---@param wish Publication
---@return string?
local function host_problem(host, app, wish)
  local facts = host.facts.publishing
  if not facts then return nil end
  local is_allowed, texts = false, {}
  for index, range in ipairs(facts.allowed['app@' .. app.name] or facts.allowed['app@'] or {}) do
    is_allowed = is_allowed or wish.port >= range.first and wish.port <= range.last
    texts[index] = range.first == range.last and tostring(range.first) or range.first .. '-' .. range.last
  end
  if not is_allowed then
    return ('%s cannot publish %s: %s allows %s. Run stellwerk setup --publish-ports RANGES there%s.'):format(
      wish.process, wish.text, host.name, texts[1] and 'only ' .. table.concat(texts, ', ') or 'no ports',
      texts[1] and ', or choose another port in stellwerk.yaml' or '')
  end
  for _, used in ipairs(facts.used) do
    if used == wish.text then
      return ('%s cannot publish %s: a program of %s uses it. Choose another port in stellwerk.yaml, or stop that program.'):format(
        wish.process, wish.text, host.name)
    end
  end
  return nil
end

---@param round Round
---@param app AppState
---@param wish Publication
---@return string?
local function cluster_problem(round, app, wish)
  local has_router = false
  for _, host in ipairs(round.host_list) do
    local is_routing = (round.state.hosts[host.name] or {}).router ~= nil
    local problem = is_routing and host.facts and host_problem(host, app, wish)
    if problem then return problem end
    has_router = has_router or is_routing
  end
  if has_router then return nil end
  return ('%s cannot publish %s: no host has a router. Install nginx on a host, and run stellwerk setup there.'):format(wish.process, wish.text)
end

--- Why the release cannot have its ports, or nil.
---@param round Round
---@param app AppState
---@param spec Release
---@return string?
function publish.conflict(round, app, spec)
  local wishes, serving, seen = publications(spec), {}, {}
  local others = wishes[1] and owners(round, app.name) or {}
  for _, each in ipairs(publications(releases.spec(app, app.release))) do serving[each.text] = true end
  for _, wish in ipairs(wishes) do
    if seen[wish.text] then return ('The release publishes %s twice.'):format(wish.text) end
    if others[wish.text] then
      return ('%s belongs to the app %s. Choose another port in stellwerk.yaml.'):format(wish.text, others[wish.text])
    end
    -- A conflict that has arisen on a host since the last deployment must not hold up other changes. The host reports it.
    local problem = not serving[wish.text] and cluster_problem(round, app, wish)
    if problem then return problem end
    seen[wish.text] = true
  end
  return nil
end

---@param app AppState
---@param wish Publication
---@return boolean
local function is_listening(app, wish)
  return #func.filter(func.values(app.instances), function(instance)
    if instance.process ~= wish.process or instance.leaving then return false end
    local others = func.filter(instance.ports or {}, function(port) return port == wish.target end)
    return others[1] ~= nil or instance.port ~= nil and instance.port .. '/tcp' == wish.target
  end) > 0
end

--- A text for each published port, for the last step of a deployment.
---@param app AppState
---@param spec Release
---@return string[]
function publish.texts(app, spec)
  return func.map(publications(spec), function(wish)
    local note = is_listening(app, wish) and '' or (' (%s does not listen on %s yet)'):format(wish.process, wish.target)
    return 'port ' .. wish.text .. note
  end)
end

return publish
