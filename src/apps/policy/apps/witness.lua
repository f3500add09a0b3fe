--- Notes the last snapshot of a volume in the schedule, so that its host can rule out a reset at its next boot without
-- a copy. It does so only while that snapshot rarely changes, because each change of the schedule goes to all hosts.
local stored = require 'stellwerk/apps/stored'
local witness = {}

--- Whether the copies that exist get no further snapshots for now.
---@param round Round
---@param identity VolumeState
---@return boolean
local function is_needed(round, identity)
  local has_copy = false
  for host, state in pairs(identity.copies or {}) do
    if state == 'current' and round:host(host).alive then return identity.stopped == true end
    has_copy = has_copy or state ~= 'new'
  end
  return has_copy
end

--- Call it after `writers.step`.
---@param round Round
function witness.step(round)
  for _, app in pairs(round.apps) do
    for name, identity in pairs(app.identities) do
      local home = round:host(identity.host)
      if stored.is_trusted(home, app, name) and not identity.lost then
        local history = stored.on(home, app, name).history or {}
        local is_due = history.number and history.generation == identity.generation and is_needed(round, identity)
        identity.witness = is_due and { number = history.number, branch = history.branches[#history.branches].id } or nil
      end
    end
  end
end

return witness
