--- What the keepers of the hosts report about volumes, and what the release asks of them.
local releases = require 'stellwerk/apps/releases'
local stored = {}

--- `StoredFacts` of src/apps/host/facts.ts.
---@class Stored
---@field obstacle? string
---@field snapshots string

--- `VolumeStorage` of src/apps/model/release.ts.
---@class Storage
---@field copies? integer
---@field failover? 'auto'
---@field plain? true

---@param host table
---@return { obstacle: string?, volumes: table<string, Stored> }?
function stored.keeper(host) return host.facts and host.facts.keeper end

---@param host table
---@param app table
---@param name string
---@return Stored
function stored.on(host, app, name)
  local keeper = stored.keeper(host)
  return keeper and keeper.volumes[app.name .. '/' .. name] or { snapshots = '' }
end

---@param host table
---@param app table
---@param name string
---@param snapshot string
---@return boolean
function stored.has_snapshot(host, app, name, snapshot)
  return (' ' .. stored.on(host, app, name).snapshots .. ' '):find(' ' .. snapshot .. ' ', 1, true) ~= nil
end

--- The release that is being deployed, or else the one that serves.
---@param app table
---@return table?
function stored.spec(app)
  local update = releases.update(app)
  return releases.spec(app, update and not update.failure and update.release or app.release)
end

---@param spec table?
---@param name string
---@return Storage
function stored.settings(spec, name) return spec and (spec.storage or {})[name] or {} end

return stored
