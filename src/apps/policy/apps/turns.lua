--- Orders the decisions of a site about its role without a clock. In a merge, the state of an app with the highest `turn` wins.
local turns = {}

--- A leader adds less than this before it has to wait for the hosts.
local leader_step = 10
--- A later election outranks earlier ones, also if it has missed their announcements. Epochs begin again when all agents restart.
local epoch_step = 1000

--- A host that is elected again counts as a new leader, because another one may have led in between.
---@param round Round
---@return string
local function term_of(round) return ('%s %s'):format(round.input.current_host, round.input.epoch) end

--- Call it when a change of roles begins. The turn stays, because a new leader that has missed this would not overrule it.
---@param round Round
---@param app AppState
function turns.begin(round, app)
  -- An announcement may be that of another leader, which `step` must then exceed.
  app.standby.leader = not app.standby.next_turn and term_of(round) or nil
end

--- Call it with each further decision.
---@param round Round
---@param app AppState
function turns.advance(round, app) app.turn, app.standby.leader = (app.turn or 0) + 1, term_of(round) end

--- Whether no decision of a former leader can win any more.
---@param round Round
---@param app AppState
---@return boolean
function turns.may_decide(round, app) return app.standby.leader == term_of(round) and not app.standby.mark end

--- Whether any later leader will find this schedule.
---@param round Round
---@param mark Mark
---@return boolean
function turns.is_known(round, mark)
  local behind, applied = round:behind(mark, 'doors')
  return applied > 0 and #behind == 0 or applied > round.host_count / 2
end

--- Keeps the announcement of a state that has lost a merge, because its leader may have taken that turn.
---@param app AppState
---@param other AppState
function turns.inherit(app, other)
  local own, announced = app.standby, (other.standby or {}).next_turn
  if own and announced and announced > (own.next_turn or app.turn or 0) then own.next_turn, own.leader = announced, nil end
end

--- A new leader that finds a change of roles under way first overrules whatever only the former one has stored.
-- It announces its turn before it takes it. A turn that the next leader cannot know of would win over all its changes.
---@param round Round
---@param app AppState
function turns.step(round, app)
  local own = app.standby --[[@as StandbyState]]
  if (own.switching or own.mark or own.next_turn) and own.leader ~= term_of(round) then
    own.next_turn = math.max((own.next_turn or app.turn or 0) + leader_step, round.input.epoch * epoch_step)
    own.leader, own.mark = term_of(round), round:mark()
  elseif own.mark and turns.is_known(round, own.mark) then
    -- What the hosts know outranks a single decision that only a former leader has stored.
    app.turn = own.next_turn or (app.turn or 0) + 2
    own.mark, own.next_turn = own.next_turn and round:mark(), nil
  end
end

return turns
