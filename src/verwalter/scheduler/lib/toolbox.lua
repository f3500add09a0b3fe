--- Helpers that most schedulers need. They also serve as examples to copy.
local func = require 'stellwerk/func'
local json = require 'stellwerk/json'
local toolbox = {}

--- Returns a writable copy of each role's newest state across all parents (several after a partition), by `changed`
-- (ms). A default choice has `changed` 0, so that an operator's choice wins.
function toolbox.states(parents)
  local states = {}
  for _, parent in ipairs(parents or {}) do
    for role, state in pairs(parent.state or {}) do
      local best = states[role]
      local stamp = type(state) == 'table' and state.changed or 0
      if best == nil or stamp > best.stamp then states[role] = { stamp = stamp, state = state } end
    end
  end
  local out = {}
  for role, found in pairs(states) do out[role] = func.copy(found.state) end
  return out
end

--- Names of the roles that parents hold state for, sorted.
function toolbox.roles(parents) return func.keys(toolbox.states(parents)) end

--- Buttons pressed, by role: `{ ROLE = { { id, button } … } }` in order of arrival; and the other actions, `{ { id, action } … }`.
function toolbox.split_actions(actions)
  local by_role, others = {}, {}
  for id, action in pairs(actions or {}) do
    local button = type(action) == 'table' and action.button
    if type(button) == 'table' and type(button.role) == 'string' then
      by_role[button.role] = by_role[button.role] or {}
      table.insert(by_role[button.role], { id = id, button = button })
    else
      others[#others + 1] = { id = id, action = action }
    end
  end
  return by_role, others
end

--- A node's last assignment. An unreachable node must find it unchanged when it returns, or it stops everything.
function toolbox.last_node(parents, host)
  for _, parent in ipairs(parents or {}) do
    local node = (parent.nodes or {})[host]
    if node then return node end
  end
  return nil
end

local function is_list(value) return type(value) == 'table' and #value > 0 end

--- Merges the outputs (`{ schedule, actions }`) of several role schedulers. Lists are concatenated and tables are
-- merged. If two scalars conflict, the first wins.
function toolbox.merge(outputs)
  local function join(into, from)
    for key, value in pairs(from) do
      local present = into[key]
      if present == nil then into[key] = func.copy(value)
      elseif is_list(present) and is_list(value) then
        for _, item in ipairs(value) do table.insert(present, func.copy(item)) end
      elseif type(present) == 'table' and type(value) == 'table' then join(present, value) end
    end
    return into
  end
  local schedule, answers = json.object {}, {}
  for _, output in ipairs(outputs) do
    join(schedule, output.schedule or {})
    join(answers, output.actions or {})
  end
  return { schedule = schedule, actions = answers }
end

return toolbox
