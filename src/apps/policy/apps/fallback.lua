--- Notes which hosts could take the programs of a lost volume, so that the advice for it names only what `move` accepts.
local func = require 'stellwerk/func'
local instances = require 'stellwerk/apps/instances'
local place = require 'stellwerk/apps/place'
local promote = require 'stellwerk/apps/promote'
local releases = require 'stellwerk/apps/releases'
local stored = require 'stellwerk/apps/stored'
local volumes = require 'stellwerk/apps/volumes'
local writers = require 'stellwerk/apps/writers'
local fallback = {}

--- The instances that still have the volumes on their own host leave their room to their successors.
---@param app AppState
---@param group Group
---@param host Host
---@param found string[]
---@return string?
local function obstacle_at_home(app, group, host, found)
  local held = { memory = 0, cpu = 0 }
  for _, instance in pairs(app.instances) do
    if instance.host == host.name and volumes.shared(instances.program(app, instance), group)[1] then
      local room = instances.room(app, instance)
      held.memory, held.cpu = held.memory + room.memory, held.cpu + room.cpu
    end
  end
  place.reserve(host, held, -1)
  local obstacle = place.obstacle({ name = app.name, volumes = app.volumes, identities = {} }, group, host, found)
  place.reserve(host, held, 1)
  return obstacle
end

---@param app AppState
---@param name string
---@param group Group
---@param host Host
---@param found string[] Gets the codes of the obstacle.
---@return string?
local function obstacle_on(app, name, group, host, found)
  local identity = app.identities[name]
  if host.name == identity.host then return obstacle_at_home(app, group, host, found) end
  if stored.is_unmounted(host) then return 'its pool is not mounted' end
  if (identity.copies or {})[host.name] then return promote.obstacle(app, group, host, found) end
  return place.obstacle({ name = app.name, volumes = {}, identities = {} }, group, host, found)
end

--- The schedule has a size limit, so it gets the obstacles only of the hosts that the advice can name.
---@param round Round
---@param app AppState
---@param name string
---@return Fallback
local function survey(round, app, name)
  local identity, group = app.identities[name], promote.group(releases.spec(app, app.release), { name })
  local obstacles, best, best_rank, best_obstacle = {}, nil, math.huge, nil
  for _, host in ipairs(round.host_list) do
    local known = host.alive and round.state.hosts[host.name]
    if known then
      local found = {}
      local obstacle = obstacle_on(app, name, group, host, found)
      if func.filter(found, function(code) return code == 'memory' end)[1] then obstacle = ('%s; it needs %s'):format(obstacle, place.size(group.memory)) end
      local is_home = host.name == identity.host
      local has_data = (identity.copies or {})[host.name] or volumes.copy_on(host, app, name) or stored.on(host, app, name).snapshots ~= ''
      if is_home or has_data then obstacles[host.name] = obstacle end
      local rank = (obstacle and 2 or 0) + (known.pool and 0 or 1)
      if not is_home and rank < best_rank then best, best_rank, best_obstacle = host.name, rank, obstacle end
    end
  end
  if best then obstacles[best] = best_obstacle end
  return { host = best, obstacles = obstacles, fenced = identity.away and not writers.may_run(app, name) or nil }
end

--- Call it after all placements of the round.
---@param round Round
function fallback.step(round)
  for _, app in pairs(round.apps) do
    for name, identity in pairs(app.identities) do
      identity.fallback = (identity.lost or identity.away) and survey(round, app, name) or nil
    end
  end
end

return fallback
