--- Notices that the active site of a pair was reset to an earlier disk, by what its standby has heard before.
local turns = require 'stellwerk/apps/turns'
local progress = {}

--- In the active site. A new leader may lack the last revision, so the standby remembers only one that the hosts have.
---@param round Round
---@param app AppState
function progress.settle(round, app)
  local own = app.standby --[[@as StandbyState]]
  if own.settling and turns.is_known(round, own.settling.mark) then own.settled, own.settling = own.settling.revision, nil end
  if not own.settling and own.settled ~= app.revision then own.settling = { revision = app.revision, mark = round:mark() } end
end

--- In the active site: an operator has chosen its present state, whatever the standby has heard.
---@param round Round
---@param own StandbyState
function progress.resume(round, own) own.resumed = math.max(round.now, (own.resumed or 0) + 1) end

--- In the standby. `isAhead` of src/apps/model/standby.ts must agree with it.
---@param own StandbyState
---@param told PairProgress? A site that has an earlier release may report none.
function progress.follow(own, told)
  local seen = own.seen
  if not told then return end
  if seen and told.resumed <= seen.resumed then
    own.ahead = own.ahead or told.resumed < seen.resumed or told.revision < seen.settled or told.secrets < seen.secrets or nil
  else
    own.ahead = nil
  end
  if not own.ahead then own.seen = { resumed = told.resumed, settled = told.settled, secrets = told.secrets } end
end

return progress
