--- Gives each process with a port its door: a port number that is the same on all hosts and never changes.
local constants = require 'stellwerk/apps/constants'
local ports = require 'stellwerk/apps/ports'
local doors = {}

local first_port, last_port = constants.first_door, constants.last_door

doors.count = last_port - first_port + 1
doors.address = constants.door_address

function doors.assign(round)
  local taken, missing, free = {}, {}, doors.count
  -- The numbers of the apps that the agent has left out of this round; see narrow.ts.
  for _, port in ipairs(round.input.reserved_doors or {}) do taken[port] = true end
  for _, app in pairs(round.apps) do
    local before, seen = app.doors, {}
    app.doors = {}
    for _, spec in pairs(app.specs) do
      for name, process in pairs(spec.processes) do
        if process.port ~= 'none' and not seen[name] then
          seen[name], free = true, free - 1
          local port = before[name]
          -- Two partitions may have assigned the same number.
          if port and not taken[port] then app.doors[name], taken[port] = port, true else table.insert(missing, { app, name }) end
        end
      end
    end
  end
  -- The hosts test their paths at the last number, so only a full cluster gives it away.
  if free > 0 and not taken[last_port] then taken[last_port], free = true, free - 1 end
  ports.assign(round, { first = first_port, count = doors.count, taken = taken, free = free })
  -- A router may still use a number that has just become free, so the search starts at a varying one.
  local offset = round.state.serial
  for _, each in ipairs(missing) do
    while taken[first_port + offset % doors.count] do offset = offset + 1 end
    local port = first_port + offset % doors.count
    each[1].doors[each[2]], taken[port] = port, true
  end
end

return doors
