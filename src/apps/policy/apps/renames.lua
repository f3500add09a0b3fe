--- Recognises hosts by their ids, so that instances and volumes stay on a host that gets another name.
local renames = {}

--- Replaces former names of hosts in the state.
---@param state AppsState
---@param hosts table<string, Host> The hosts of this round by name.
function renames.follow(state, hosts)
  local names, renamed, known = {}, {}, {}
  for name, host in pairs(hosts) do names[host.id or ''] = host.id and name end
  for name, host in pairs(state.hosts) do
    local now = names[host.id or '']
    if now and now ~= name then renamed[name], known[now] = now, host else known[name] = known[name] or host end
  end
  state.hosts = known
  for _, app in pairs(state.apps) do
    for _, instance in pairs(next(renamed) and app.instances or {}) do instance.host = renamed[instance.host] or instance.host end
    for name, identity in pairs(app.identities) do
      local now = app.volumes[name] == identity.host and names[identity.host_id or '']
      if now then app.volumes[name], identity.host = now, now end
    end
  end
end

return renames
