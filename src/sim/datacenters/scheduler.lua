-- The default policy alone. The simulator passes the role in as runtime metadata.
local datacenters = require 'stellwerk/datacenters'

return {
  strict = true,
  scheduler = function(input)
    local previous = input.parents[1] and input.parents[1].state
    local plan = datacenters.plan { input = input, previous = previous, roles = { web = input.runtime.web } }
    return { schedule = { state = plan.state, datacenters = plan.shown }, datacenters = plan.datacenters }
  end,
}
