--- Serves the hosts that still have the preceding release; see src/formats/preceding.ts. Until the last one is upgraded,
-- any of them may become the leader, so the state does not get the number of its format.
local constants = require 'stellwerk/apps/constants'
local copied = require 'stellwerk/apps/copied'
local domains = require 'stellwerk/apps/domains'
local releases = require 'stellwerk/apps/releases'
local preceding = {}

--- For how long the first snapshot of a volume certainly tells its host whether the data was copied; see src/formats/former-copies.ts.
local evidence_ms = 6 * 86400000

--- The preceding release has not recorded which stages have copied data. One that cannot show the opposite counts as such a stage.
---@param round Round
local function close_doubtful_stages(round)
  for name, app in pairs(round.apps) do
    local production = not app.copied and domains.production_of(name)
    for _, identity in pairs(production and app.identities or {}) do
      if production and (identity.generation > 1 or identity.since < round.now - evidence_ms) then copied.add(round, app, production) end
    end
  end
end

--- Sets `format` of the state when no host is outdated. After that, it marks the hosts that return too late.
---@param round Round
function preceding.begin(round)
  local outdated = round.input.outdated
  if not round.state.format and not outdated then close_doubtful_stages(round) end
  round.state.format = (round.state.format or not outdated) and constants.state_format or nil
  for name, version in pairs(round.state.format and outdated or {}) do round:host(name).outdated = version end
end

--- Whether the host has the preceding release, or can still be taken back to it.
---@param round Round
---@param name string
---@return boolean
local function applies(round, name) return not round.state.format or round:host(name).outdated ~= nil end

--- The preceding release keeps files only if the process asks for that, and its tree restarts an instance that gets the key.
-- The version of a lost host is unknown.
---@param round Round
---@param app AppState
---@param instance InstanceState
---@return boolean
function preceding.may_keep_files(round, app, instance)
  local serving = (releases.spec(app, app.release) or { processes = {} }).processes[instance.process] or {}
  local is_asked = serving.keepsFiles or releases.spec(app, instance.release).processes[instance.process].keepsFiles
  return is_asked or round:host(instance.host).alive and not applies(round, instance.host)
end

--- Adds what the preceding release reads, and omits the keys for which its tree would refuse a process config.
---@param round Round
---@param schedule table<string, any>
function preceding.finish(round, schedule)
  if not round.input.outdated then return end
  for _, known in pairs(round.state.hosts) do known['level'] = constants.preceding_level end
  for name, node in pairs(schedule.nodes) do
    for _, role in pairs(applies(round, name) and node.roles or {}) do
      for _, config in pairs(role.processes or {}) do
        config.offline, config['fill-volumes'] = nil, nil
        if config['keep-files'] then config['keep-files'].from = nil end
      end
    end
  end
end

return preceding
