--- Remembers the removed hosts that may still write to a volume. If such a removal is taken back while the agent is down,
-- gossip does not know the host, and only its former entry lets the others test it.
local removed = {}

--- The names of the hosts that have a volume, or may still run the former program of one, as a set.
---@param apps table<string, AppState>
---@return table<string, true>
local function writers_of(apps)
  local found = {}
  for _, app in pairs(apps) do
    for _, host in pairs(app.volumes) do found[host] = true end
    for _, identity in pairs(app.identities) do
      for host in pairs(identity.unstopped or {}) do found[host] = true end
    end
  end
  return found
end

--- Whether another host watches this one. None watches a removed host. Nil: no host says which ones it watches.
---@param hosts table<string, Host>
---@param name string
---@return boolean?
local function is_watched(hosts, name)
  local found = nil
  for _, host in pairs(hosts) do
    local sightings = (host.facts or {}).sightings
    if sightings then found = found or sightings[name] ~= nil end
  end
  return found
end

--- Puts the hosts whose removal was taken back among those of the last schedule.
---@param state AppsState
---@param hosts table<string, Host> Those that gossip knows.
function removed.take_back(state, hosts)
  for name, entry in pairs(state.removed or {}) do
    if not hosts[name] and not state.hosts[name] and is_watched(hosts, name) then
      for _, other in pairs(state.hosts) do
        -- A host that has joined meanwhile keeps its address.
        if entry.tunnel and other.tunnel and other.tunnel.address == entry.tunnel.address then entry.tunnel = nil end
      end
      entry.returning = true
      state.hosts[name] = entry
    end
  end
end

--- Sets `removed` of the state, whose hosts must be those of this round.
---@param state AppsState
---@param before table<string, HostState> The hosts of the last schedule.
---@param hosts table<string, Host>
function removed.remember(state, before, hosts)
  local entries, ids, kept = state.removed or {}, {}, {}
  for name, entry in pairs(before) do
    if not state.hosts[name] and is_watched(hosts, name) == false then entries[name] = entry end
  end
  local writers = next(entries) and writers_of(state.apps) or {}
  for _, host in pairs(state.hosts) do ids[host.id or ''] = true end
  for name, entry in pairs(entries) do
    if writers[name] and entry.id and not ids[entry.id] and not state.hosts[name] then
      entry.silence, entry.returning, entry.shutting_down = nil, nil, nil
      kept[name] = entry
    end
  end
  state.removed = next(kept) and kept or nil
end

return removed
