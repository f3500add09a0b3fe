--- Decides whether the cluster accepts a release, and predicts its placement. It changes no state.
local connections = require 'stellwerk/apps/connections'
local constants = require 'stellwerk/apps/constants'
local copied = require 'stellwerk/apps/copied'
local domains = require 'stellwerk/apps/domains'
local doors = require 'stellwerk/apps/doors'
local durability = require 'stellwerk/apps/durability'
local failover = require 'stellwerk/apps/failover'
local func = require 'stellwerk/func'
local instances = require 'stellwerk/apps/instances'
local jobs = require 'stellwerk/apps/jobs'
local json = require 'stellwerk/json'
local leftovers = require 'stellwerk/apps/leftovers'
local once = require 'stellwerk/apps/once'
local naming = require 'stellwerk/apps/naming'
local place = require 'stellwerk/apps/place'
local priority = require 'stellwerk/apps/priority'
local publish = require 'stellwerk/apps/publish'
local releases = require 'stellwerk/apps/releases'
local restrictions = require 'stellwerk/apps/restrictions'
local router = require 'stellwerk/apps/router'
local secrets = require 'stellwerk/apps/secrets'
local shape = require 'stellwerk/apps/shape'
local sharing = require 'stellwerk/apps/sharing'
local sizes = require 'stellwerk/apps/sizes'
local ui = require 'stellwerk/apps/ui'
local variables = require 'stellwerk/apps/variables'
local wanted = require 'stellwerk/apps/wanted'
local written = require 'stellwerk/apps/written'
local yielding = require 'stellwerk/apps/yielding'
local plan = {}

--- The leader computes the offsets of each zone.
local most_zones = 30

local function door_problem(round, spec)
  local count = #func.keys(spec.processes)
  for _, app in pairs(round.apps) do count = count + #func.keys(app.doors) end
  return count > doors.count and ('A cluster has at most %d processes with a port.'):format(doors.count) or nil
end

plan.door_problem = door_problem

--- All releases in use are part of the schedule, which has a size limit. Each address repeats the options of the router.
local function size_problem(spec, addresses)
  local total, largest, largest_bytes = 0, nil, 0
  local function add(what, bytes)
    total = total + bytes
    if bytes > largest_bytes then largest, largest_bytes = what, bytes end
  end
  for key, value in pairs(spec) do add(key, #json.encode(value)) end
  add(('the options of the router for %d addresses'):format(addresses), addresses * #json.encode(spec.router or {}))
  local secret_bytes = 0
  for _, process in pairs(spec.processes) do secret_bytes = secret_bytes + #json.encode(secrets.environ(spec, process)) end
  add('the secrets of the processes', secret_bytes)
  local text = 'The settings and secrets of a release may have at most %s, and these have %s. The largest part: %s (%s).'
  local most = constants.max_scheduled_bytes
  return total > most and text:format(place.size(most), place.size(total), largest, place.size(largest_bytes)) or nil
end

--- Why a valid release would burden each round, or nil.
---@param spec Release
---@return string?
function plan.excess(spec)
  local programs, addresses = #func.keys(spec.processes) + #func.keys(spec.jobs), #spec.routes * (#func.keys(spec.static) + 1) + #spec.redirects
  if programs > constants.max_programs then
    return ('An app may have at most %d processes and jobs, and this one has %d.'):format(constants.max_programs, programs)
  elseif addresses > constants.max_addresses then
    return ('An app may have at most %d addresses, and this one has %d. Each static folder counts for each domain.'):format(constants.max_addresses, addresses)
  end
  return size_problem(spec, addresses) or #func.keys(jobs.add_zones(spec, {})) > most_zones and ('The jobs of a release may have at most %d time zones.'):format(most_zones) or nil
end

local function disk_problem(round, bytes, warnings)
  local has_room = false
  for _, host in ipairs(round.host_list) do
    local free = host.facts and host.facts.disk
    if free and free < bytes then
      warnings[#warnings + 1] = ('%s is left out: it has %s for images, and the release needs %s.'):format(host.name, place.size(free), place.size(bytes))
    elseif host.facts then
      has_room = true
    end
  end
  return not has_room and 'No host has room for the image.\n' .. table.concat(warnings, '\n') or nil
end

--- A single instance can be replaced without a pause only if there is room for a second one. A preview may pause.
local function pause_problem(round, app, spec, displaced)
  local old = not app.expiry and releases.spec(app, app.release)
  for name, process in pairs(old and spec.processes or {}) do
    local running = func.filter(func.values(app.instances), function(each) return each.process == name end)
    local stops = wanted.stops_first(process) or sharing.needs_stop(old.processes[name] or process, process)
    if #running == 1 and running[1].ready and wanted.count(round, app, spec, name) > 0 and not stops and (written.is_blank(app, running[1]) or not written.passes(old, spec, name)) then
      local host, reasons = place.choose(round, app, process, {}, true)
      local claim = priority.claim(app, name, process, process, 0)
      if not host and not releases.alike(old, spec, name) and not yielding.host_for(round, claim, displaced) and not priority.has_room(round, claim) then
        return ('%s/%s: %s\nIf it may pause, set update: {order: stop-first}.'):format(app.name, name, place.text(process, reasons))
      end
    end
  end
  return nil
end

--- A one-off needs its room only for a while, so this checks only the other properties of the hosts.
local function one_off_problem(round, app, spec)
  for name in pairs(once.runs(spec) or {}) do
    local demand = func.copy(spec.processes[name])
    demand.memory, demand.cpu = -math.huge, -math.huge
    local host, reasons = place.choose(round, app, demand, {}, true)
    if not host then return ('%s/%s: %s'):format(app.name, name, place.text(spec.processes[name], reasons)) end
  end
  return nil
end

--- Places the release as if the app's instances had ended.
local function predict(round, app, spec, processes, displaced)
  local restore, taken, problem = place.save_room(round), {}, nil
  local old = releases.spec(app, app.release)
  for _, instance in pairs(app.instances) do place.reserve(round:host(instance.host), instances.room(app, instance), -1) end
  for name, process in pairs(spec.processes) do
    local placed, entry = {}, { name = name, memory = process.memory, cpu = process.cpu, hosts = {}, unplaced = json.null }
    entry.wanted, processes[#processes + 1] = wanted.count(round, app, spec, name), not process.once and entry or nil
    local demand, range = sharing.demand(app, spec, process), sizes.range(app, name, process)
    -- The instances above the minimum depend on the load and on the room that is left.
    if range then entry.wanted, entry.most = sizes.least(range), range.max end
    while #placed < entry.wanted do
      local host, reasons = place.choose(round, app, demand, placed, true)
      local claim = priority.claim(app, name, process, demand, #placed)
      host = host or yielding.host_for(round, claim, displaced) or priority.predict(round, claim, taken)
      if not host then entry.unplaced, entry.obstacles = reasons, place.codes(round, app, demand, reasons) break end
      place.reserve(host, process, 1)
      for _, volume in ipairs(process.volumes) do app.volumes[volume] = host.name end
      placed[#placed + 1], entry.hosts[host.name] = { host = host.name }, (entry.hosts[host.name] or 0) + 1
    end
    if #placed == 0 and entry.wanted > 0 and not (old and releases.alike(old, spec, name)) then
      problem = problem or ('%s/%s: %s'):format(app.name, name, place.text(demand, entry.unplaced))
    end
  end
  restore()
  local advice = problem and yielding.advice(round, app)
  return advice and problem .. '\n' .. advice or problem
end

--- The app as it would be with the folders that the hosts already have for its new volumes.
local function with_existing(round, app, spec, warnings)
  local hosts, refusal = leftovers.existing(round, app, spec)
  local planned = {}
  for key, value in pairs(app) do planned[key] = value end
  planned.volumes = func.copy(app.volumes)
  for name, host in pairs(refusal and {} or hosts) do
    planned.volumes[name] = host.name
    warnings[#warnings + 1] = ('The volume "%s" starts with the files that %s already has for it.'):format(name, host.name)
  end
  return planned, refusal
end

--- Whether a living host for apps has still to report to this leader, as after an election.
local function awaits_report(round)
  for _, host in ipairs(round.host_list) do
    if host.alive and not host.has_reported and round.state.hosts[host.name] then return true end
  end
  return false
end

plan.awaits_report = awaits_report

--- A command of this version sends only the present format. An earlier one would not show all that needs consent.
function plan.from_older_command(spec)
  local is_older = type(spec) == 'table' and math.type(spec.format) == 'integer' and spec.format < constants.release_format
  return is_older and { code = 'older-command', error = 'This command is older than the cluster. Upgrade Stellwerk on this machine.' } or nil
end

--- Returns `{ [refusal, code, retry], release, urls, processes, warnings, unused, [takes, replaces] }`. `bytes` is the size of the new images.
-- apps/domains describes `sender`.
function plan.of(round, app, spec, bytes, sender)
  local result = { release = app.numbered + 1, urls = json.array {}, processes = json.array {}, warnings = json.array {} }
  local invalid, limit = shape.problem(spec)
  local excess = not invalid and plan.excess(spec)
  local function coded(code, text)
    result.code = text and code or nil
    return text
  end
  if type(spec) == 'table' and math.type(spec.format) == 'integer' and spec.format > constants.release_format then
    result.refusal = coded('newer-format', ('The release has format %d, which is from a newer version of Stellwerk. Upgrade the cluster.'):format(spec.format))
  elseif limit then
    result.refusal = coded('limit', ('The release exceeds a limit at "%s": expected %s.'):format(invalid, limit))
  elseif invalid then
    result.refusal = coded('invalid', ('The release is invalid at "%s".'):format(invalid))
  elseif excess then
    result.refusal = coded('limit', excess)
  elseif round.host_count == 0 then
    result.refusal = coded('no-place', 'No host is set up for apps. Run stellwerk setup on each host.')
  elseif app.removing then
    result.refusal = coded('busy', app.name .. ' is being removed. Try again when that is complete.')
  else
    spec = variables.planned(round, app, spec)
    local addresses = domains.admit(round, app, spec, sender)
    for _, text in ipairs(addresses.warnings) do table.insert(result.warnings, text) end
    local doubts = written.doubts(app, spec)
    doubts[#doubts + 1] = restrictions.doubt(app, spec)
    doubts[#doubts + 1] = copied.doubt(round, app, spec)
    for _, text in ipairs(addresses.doubts or {}) do doubts[#doubts + 1] = text end
    result.doubts = doubts[1] and doubts
    result.takes = next(addresses.takes) and addresses.takes or nil
    result.urls = json.array(router.urls(round, app, spec, addresses.takes))
    result.unused = json.array(leftovers.unused(app, spec))
    for _, text in ipairs(result.unused) do table.insert(result.warnings, text) end
    local unreachable, ended = connections.refusal(round, app, spec, sender, result.warnings)
    result.ended = ended
    local lacks_port = not unreachable and connections.ambiguity(round, app, spec, result.warnings)
    local planned, ambiguity = with_existing(round, app, spec, result.warnings)
    local separation = sharing.separation(planned, spec)
    local displaced = {}
    local no_place = predict(round, planned, spec, result.processes, displaced)
    result.refusal = coded('not-found', secrets.refusal(app.name, spec)) or coded('conflict', naming.problem(app, spec) or addresses.refusal)
      or coded('forbidden', unreachable) or coded('conflict', publish.conflict(round, app, spec) or ui.login_refusal(round, app, spec))
      or coded('limit', door_problem(round, spec)) or coded('conflict', ambiguity or separation or lacks_port)
      or coded('no-place', no_place or durability.refusal(round, app, spec) or failover.refusal(round, spec) or one_off_problem(round, app, spec)
        or pause_problem(round, app, spec, displaced) or disk_problem(round, bytes, result.warnings))
    if next(displaced) and not result.refusal then
      local text = 'The hosts are full, so these previews stop until there is room again: %s.'
      table.insert(result.warnings, text:format(table.concat(func.keys(displaced), ', ')))
    end
    local old = releases.spec(app, app.release)
    result.replaces = old and json.array(func.filter(func.keys(old.processes), function(name) return not releases.alike(old, spec, name) end))
    result.files = old and written.fates(app, spec)
    result.retry = no_place and result.refusal == no_place and awaits_report(round) or nil
  end
  return result
end

return plan
