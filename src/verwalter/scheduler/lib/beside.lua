--- Runs a scheduler beside the deployed apps.
local func = require 'stellwerk/func'
local json = require 'stellwerk/json'
local toolbox = require 'stellwerk/toolbox'
local beside = {}

local key = 'stellwerk/apps'
local templates = { ['stellwerk/app'] = true, ['stellwerk/router'] = true }

---@param value any
---@return table
local function table_of(value) return type(value) == 'table' and value or {} end

--- Whether a host is set up for apps, or the cluster has any.
---@param input table
---@return boolean
local function has_apps(input)
  for _, facts in pairs(input.hosts or {}) do
    if facts.apps then return true end
  end
  for _, parent in ipairs(input.parents or {}) do
    local state = table_of(table_of(parent.state)[key])
    if next(table_of(state.apps)) or next(table_of(state.hosts)) then return true end
  end
  return false
end

--- Schedulers copy parts of their parents, such as the entry of a silent node. That must not bring back old instances.
---@param parent table
---@return table
local function without_apps(parent)
  if not table_of(parent.state)[key] then return parent end
  local rest = func.copy(parent)
  rest.state[key] = nil
  for name, role in pairs(table_of(parent.roles)) do
    if templates[table_of(role).template or ''] then
      rest.roles[name], table_of(rest.explain)[name] = nil, nil
      for host, node in pairs(table_of(parent.nodes)) do
        if table_of(node.roles)[name] then
          rest.nodes[host].roles[name], rest.nodes[host].machine_id = nil, nil
          if not next(rest.nodes[host].roles) then rest.nodes[host] = nil end
        end
      end
    end
  end
  return rest
end

--- Returns the scheduler of both. `apps` is the module stellwerk/apps.
---@param scheduler fun(input: table): any, string?
---@param apps { schedule: fun(input: table): table }
---@return fun(input: table): any, string?
function beside.merge(scheduler, apps)
  return function(input)
    if not has_apps(input) then return scheduler(input) end
    local own_input = {}
    for name, value in pairs(input) do own_input[name] = value end
    own_input.parents = func.map(input.parents or {}, without_apps)
    local of_apps = apps.schedule(input)
    local own, text = scheduler(own_input)
    if type(own) == 'string' then own = { schedule = json.decode(own), log = text } end
    -- The caller reports what is wrong with this result.
    if type(own) ~= 'table' or type(own.schedule) ~= 'table' then return own, text end
    local both = toolbox.merge { own, of_apps }
    return { schedule = both.schedule, actions = both.actions, datacenters = own.datacenters, log = own.log }
  end
end

return beside
