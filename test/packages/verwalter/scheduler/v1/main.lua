local nodes = require 'stellwerk/nodes'

local function scheduler(input)
  local schedule = { roles = { app = { template = 'app' } }, nodes = {} }
  for _, host in ipairs(nodes.hosts(nodes.alive(input))) do
    schedule.nodes[host] = { roles = { app = { instances = 1 } } }
  end
  return { schedule = schedule }
end

return { scheduler = scheduler, strict = true }
