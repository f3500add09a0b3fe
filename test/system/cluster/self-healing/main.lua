-- The example, with additions for the test: a role that appears and disappears, a leader whose rounds fail, and an action.
local healing = require 'healing'

local function scheduler(input)
  local failing = input.runtime.notes and input.runtime.notes.failing
  if failing and failing.leader == input.current_host then error('told to fail', 0) end
  local output = healing.scheduler(input)
  local schedule = output.schedule
  for id, action in pairs(input.actions) do
    if action.ask then output.actions[id] = { asked = action.ask } end
  end
  local notes = input.runtime.notes and input.runtime.notes.on or {}
  for _, host in ipairs(notes.nodes or {}) do
    if schedule.nodes[host] then
      schedule.nodes[host].roles.notes = {
        text = notes.text,
        daemons = { notes = { image = 'app', config = '/config/sleeper.yaml', instances = 1 } },
      }
    end
  end
  schedule.roles.notes = { template = 'notes' }
  return output
end

return { scheduler = scheduler, strict = true }
