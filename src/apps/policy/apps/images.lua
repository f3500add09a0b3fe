--- In a large cluster, a host has only the images of some apps. This module writes `state.images`, from which each host
-- computes what it needs (src/apps/host/image-needs.ts).
local func = require 'stellwerk/func'
local images = {}

--- With this many hosts or fewer, each one is a holder of each app.
local holder_count = 3
--- A host fetches for at least this long. `stellwerk run` asks only in the rounds that have its action.
local awaited_ms = 600000
--- If this many hosts refuse the images of an app, the cause is not in the hosts.
local most_refusing = 6

--- The hosts that report an obstacle, by app.
---@param round Round
---@return table<string, table<string, true>>
local function refusals(round)
  local found = {}
  for _, host in ipairs(round.host_list) do
    for key in pairs(host.facts and host.facts.refused_images or {}) do
      local app = key:match '^[^/]*'
      if round.apps[app] then
        found[app] = found[app] or {}
        found[app][host.name] = true
      end
    end
  end
  return found
end

--- Those that were listed before stay, because a host that drops out of the list would make others stop fetching.
---@param hosts table<string, true>
---@param before table<string, true>
---@return table<string, true>
local function limited(hosts, before)
  local kept, count = {}, 0
  for _, is_known in ipairs { true, false } do
    for name in pairs(hosts) do
      if count < most_refusing and (before[name] or false) == is_known then kept[name], count = true, count + 1 end
    end
  end
  return kept
end

---@param round Round
function images.begin(round)
  local before = round.state.images or { refusing = {}, awaited = {} }
  round.state.images, round.awaiting = nil, {}
  if round.host_count <= holder_count then return end
  ---@type ImagesState
  local state = { zones = {}, unable = {}, refusing = {}, awaited = before.awaited }
  for name in pairs(round.state.hosts) do
    local host = round.hosts[name]
    -- A host that does not report keeps its zone, so that its images stay where they are.
    state.zones[name] = host.labels.zone and tostring(host.labels.zone) or not host.has_reported and (before.zones or {})[name] or nil
    state.unable[name] = (not host.alive or host.drained) and true or nil
  end
  for app, hosts in pairs(refusals(round)) do state.refusing[app] = limited(hosts, before.refusing[app] or {}) end
  round.state.images = state
end

--- Since when the host fetches the images of the app for an instance, or nil.
---@param round Round
---@param app AppState
---@param host Host
---@return integer?
function images.awaited_since(round, app, host)
  local awaited = round.state.images and round.state.images.awaited[app.name]
  return awaited and awaited[host.name]
end

--- Makes the host fetch the images of the app, and returns since when it does.
---@param round Round
---@param app AppState
---@param host Host
---@return integer
function images.await(round, app, host)
  local awaited = round.state.images.awaited
  awaited[app.name] = awaited[app.name] or {}
  awaited[app.name][host.name] = awaited[app.name][host.name] or round.now
  round.awaiting[app.name] = true
  return awaited[app.name][host.name]
end

--- Forgets the hosts that have got an instance, or for which nothing has waited.
---@param round Round
function images.finish(round)
  local awaited = round.state.images and round.state.images.awaited or {}
  for _, name in ipairs(func.keys(awaited)) do
    local app, kept = round.apps[name], {}
    for host, since in pairs(app and not app.removed and awaited[name] or {}) do
      if round.state.hosts[host] and (round.awaiting[name] or not round:reached(since + awaited_ms)) then kept[host] = since end
    end
    for _, instance in pairs(app and not round.awaiting[name] and app.instances or {}) do kept[instance.host] = nil end
    awaited[name] = next(kept) and kept or nil
  end
end

return images
