-- Data centres share the load of web, and batch gives way to it.
local apps = require 'stellwerk/apps'
local beside = require 'stellwerk/beside'
local datacenters = require 'stellwerk/datacenters'
local explain = require 'stellwerk/explain'
local func = require 'func'
local json = require 'json'
local metrics = require 'stellwerk/metrics'
local nodes = require 'stellwerk/nodes'
local spread = require 'stellwerk/spread'
local toolbox = require 'stellwerk/toolbox'

local function rate_of(group, metric)
  return {
    series = { source = 'Fine', condition = { 'And', { 'Eq', 'group', group }, { 'Eq', 'metric', metric } } },
    extract = { 'HistoryByNum', 6 },
    functions = { { 'NonNegativeDerivative' }, { 'Sum', 'Ignore' } },
  }
end

local rules = {
  -- Requests of this data centre's clients, wherever they are served.
  ['web.demand'] = rate_of('proxy', 'requests'),
  -- Requests that the proxies of other data centres have sent here.
  ['web.foreign'] = rate_of('web', 'foreign_requests'),
  ['web.running'] = {
    series = { source = 'Fine', condition = { 'Eq', 'metric', 'processes.web.web.running' } },
    extract = { 'HistoryByNum', 1 },
    functions = { { 'Sum', 'Ignore' } },
  },
}

--- A node without the series counts as 0.
local function count_running(input, alive)
  local sum = 0
  for _, node in ipairs(alive) do sum = sum + (metrics.newest(metrics.of(input, node.id, 'web.running')) or 0) end
  return math.floor(sum)
end

--- Weights for nginx: the share of each data centre is divided among its entries.
local function upstreams_of(plan, here)
  local upstreams = json.array {}
  for site, share in pairs(plan.traffic.web) do
    local entries = site == here and { '127.0.0.1:8000' } or (plan.granted.web[site].data or {}).entries or {}
    for _, address in ipairs(entries) do
      upstreams[#upstreams + 1] = { site = site, address = address, weight = math.max(1, math.floor(300 * share / #entries + 0.5)) }
    end
  end
  return upstreams
end

local function scheduler(input)
  local numbers = input.runtime.web and input.runtime.web.numbers or error('runtime/web/numbers.yaml is missing', 0)
  local states, alive, why = toolbox.states(input.parents), nodes.alive(input), explain.new()
  local hosts, here = nodes.hosts(alive), input.datacenters and input.datacenters.self or 'here'

  local demand = metrics.sum(input, alive, 'web.demand', { value = metrics.average })
  local foreign = metrics.sum(input, alive, 'web.foreign', { value = metrics.average })
  -- Without a rate the count stays, because an unknown load may be high. It falls by one per round.
  local wanted = states.web and states.web.wanted or numbers.web.least
  if demand then wanted = math.max(math.ceil(demand / numbers.web.per_instance), wanted - 1) end

  local options = func.copy(numbers.policy or {})
  options.input, options.previous, options.explain = input, states.datacenters, why
  options.roles = {
    web = {
      wanted = wanted,
      most = #hosts * numbers.web.per_node,
      least = numbers.web.least,
      total = numbers.web.total,
      running = count_running(input, alive),
      in_use = foreign and foreign > 0,
      data = { entries = numbers.entries[here] },
    },
    batch = { wanted = numbers.batch.wanted, most = #hosts * numbers.batch.per_node, gives_way = true },
  }
  local plan = datacenters.plan(options)

  local schedule = {
    roles = { web = { template = 'web' }, batch = { template = 'batch' }, proxy = { template = 'proxy', upstreams = upstreams_of(plan, here) } },
    nodes = json.object {},
    state = { datacenters = plan.state },
    datacenters = plan.shown,
    query_metrics = { rules = rules },
    changes = plan.changes,
  }
  for _, host in ipairs(hosts) do schedule.nodes[host] = { roles = { proxy = json.object {} } } end
  for _, role in ipairs { 'batch', 'web' } do
    local before = states[role] or {}
    local counts, report = spread.place { total = plan.run[role], nodes = hosts, previous = before.placement, role = role, explain = why }
    schedule.state[role] = { placement = counts, changed = report.started + report.stopped > 0 and input.now or before.changed }
    for _, host in ipairs(hosts) do
      local daemon = { image = numbers.image, config = numbers.configs[role], instances = counts[host] }
      schedule.nodes[host].roles[role] = { daemons = { [role] = daemon } }
    end
  end
  schedule.state.web.wanted, schedule.explain = wanted, why:result()
  -- A silent node keeps its previous assignment.
  for _, parent in ipairs(input.parents) do
    for host, node in pairs(parent.nodes or {}) do schedule.nodes[host] = schedule.nodes[host] or node end
  end
  return { schedule = schedule, datacenters = plan.datacenters }
end

return { scheduler = beside.merge(scheduler, apps), strict = true }
