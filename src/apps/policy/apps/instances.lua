--- The life of one instance: it starts, becomes ready, leaves the doors of all hosts, drains and ends.
local place = require 'stellwerk/apps/place'
local releases = require 'stellwerk/apps/releases'
local volumes = require 'stellwerk/apps/volumes'
local instances = {}

--- The longest wait for a host that does not apply the schedule. nginx reloads at most every 10 s.
local apply_ms = 15000

function instances.name(instance) return ('%s-r%d-%d'):format(instance.process, instance.release, instance.index) end

function instances.container(app, instance) return ('app@%s/%s.0'):format(app.name, instances.name(instance)) end

function instances.program(app, instance)
  local spec, kind = releases.spec(app, instance.release), instance.kind
  if not kind then return spec.processes[instance.process] end
  return kind == 'job' and spec.jobs[instance.process] or kind == 'run' and spec.shell or spec.prepare
end

--- What its host reports about it, or nil.
function instances.facts(round, app, instance)
  local facts = round:host(instance.host).facts
  return facts and facts.instances and facts.instances[app.name .. '/' .. instances.name(instance)]
end

local function free_index(app, process)
  local taken, index = {}, 0
  for _, other in pairs(app.instances) do
    if other.process == process then taken[other.index] = true end
  end
  while taken[index] do index = index + 1 end
  return index
end

--- `instance` has `process`, `release` and `reason`. Its `kind` is absent, 'job', 'prepare' or 'run'.
function instances.start(round, app, host, instance)
  -- lithos starts a job only once per name.
  if instance.kind then app.runs = app.runs + 1 end
  instance.index = instance.kind and app.runs or free_index(app, instance.process)
  instance.host, instance.since = host.name, round.now
  app.instances[instances.name(instance)] = instance
  local program = instances.program(app, instance)
  place.reserve(host, program, 1)
  for _, volume in ipairs(program.volumes or {}) do
    if not app.volumes[volume] then volumes.assign(round, app, volume, host, 'create') end
  end
  -- No data is written until the state knows that the volume exists. Otherwise it could be created a second time.
  instance.held = not volumes.are_usable(app, program) or volumes.are_busy(host, app, program) or nil
  round:note(app, ('%s starts on %s'):format(instances.name(instance), host.name))
  return instance
end

--- It runs until all hosts have changed their 'doors', or their 'routes' if its process is no longer wanted.
function instances.retire(round, app, instance, part)
  if instance.leaving then return end
  instance.leaving = round:mark()
  instance.leaving.part = part or 'doors'
  if not instance.ready or not (instance.port or instance.ports) then instance.stopping = round:mark() end
  round:note(app, ('%s stops on %s'):format(instances.name(instance), instance.host))
end

--- An instance that has a volume of the program, or nil. One on a lost host counts only while the volume is there.
function instances.holder(app, program)
  for _, instance in pairs(program.volumes[1] and app.instances or {}) do
    local volume = volumes.shared(program, instances.program(app, instance))[1]
    if volume and (not instance.lost or app.volumes[volume] == instance.host) then return instance end
  end
  return nil
end

--- Releases the instances whose volumes are confirmed. Retires those whose volumes are lost or get another folder.
function instances.follow_volumes(round, app)
  for _, instance in pairs(next(app.volumes) and app.instances or {}) do
    local program = instances.program(app, instance)
    if volumes.are_usable(app, program) then
      if not volumes.are_busy(round:host(instance.host), app, program) then instance.held = nil end
    elseif place.lost_volume(app, program) then
      -- A running program keeps its folder even if the path no longer leads to it.
      if not instance.ready then instances.retire(round, app, instance) end
    elseif not instance.held then
      instances.retire(round, app, instance)
    end
  end
end

function instances.is_applied(round, mark) return #round:behind(mark, mark.part or 'doors') == 0 or round:reached(mark.since + apply_ms) end

--- Copies the hosts' facts to the instances, reserves their room, and drops those that have ended. Without facts an
-- instance keeps its state: containers outlive their agent and their tree.
function instances.observe(round, app)
  for name, instance in pairs(app.instances) do
    local host = round:host(instance.host)
    local reported, is_gone = host.facts and host.facts.instances, false
    instance.lost = not host.alive and (instance.lost or round.now) or nil
    if instance.lost then
      -- It may still use its volume when the host returns, and its successor must wait for that.
      local has_volume = not app.removing and place.home(app, instances.program(app, instance)) == host.name
      instance.ready, is_gone = nil, instance.leaving and not has_volume
    elseif reported then
      local facts = reported[app.name .. '/' .. name]
      is_gone = not facts and instance.stopping and host.facts.applied.roles >= instance.stopping.serial
      facts = facts or {}
      instance.ready, instance.port, instance.detail = facts.ready, facts.port, facts.detail
      instance.failing = facts.failing and (instance.failing or round.now) or nil
      instance.was_ready = instance.was_ready or facts.ready
    end
    if is_gone then
      app.instances[name] = nil
    else
      place.reserve(host, instances.program(app, instance), 1)
      if instance.leaving and not instance.stopping and instances.is_applied(round, instance.leaving) then
        instance.stopping = round:mark()
      end
    end
  end
end

return instances
