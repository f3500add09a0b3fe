--- Moves volumes with their data. The phases are `copy` while the programs run, `stop` to send the rest, and `promote`.
-- The source keeps its folders until the last phase has ended, so every failure can return to them.
local damage = require 'stellwerk/apps/damage'
local func = require 'stellwerk/func'
local instances = require 'stellwerk/apps/instances'
local json = require 'stellwerk/json'
local promote = require 'stellwerk/apps/promote'
local releases = require 'stellwerk/apps/releases'
local silence = require 'stellwerk/apps/silence'
local stored = require 'stellwerk/apps/stored'
local volumes = require 'stellwerk/apps/volumes'
local transfer = {}

--- How long stopped programs wait for a living host that does not report.
local silence_ms = 60000

--- Why the data cannot be sent from its present host, or nil.
---@param round Round
---@param app AppState
---@param names string[]
---@return string?
function transfer.obstacle(round, app, names)
  local home = round:host(app.volumes[names[1]])
  for _, name in ipairs(names) do
    local identity = app.identities[name]
    if identity.lost or identity.away or identity.claim or identity.basis or identity.host ~= home.name then
      return ('the volume "%s" is not ready'):format(name)
    end
  end
  return not stored.keeper(home) and ('the keeper does not run on %s'):format(home.name) or nil
end

---@param round Round
---@param app AppState
---@param names string[]
---@param host Host
---@param pace { hurried: true?, patience: number? }
function transfer.begin(round, app, names, host, pace)
  local token = ('%x-%x'):format(round.now // 1, math.random(0, 0xffffff))
  for _, name in ipairs(names) do
    local identity = app.identities[name]
    identity.stayed = nil
    identity.moving = { token = token, from = identity.host, to = host.name, phase = 'copy', count = #names, entered = round.now }
    identity.moving.hurried, identity.moving.patience = pace.hurried, pace.patience
  end
  round:note(app, ('the volume "%s" moves to %s'):format(table.concat(names, '", "'), host.name))
end

--- Whether a move has stopped programs of the app.
---@param app AppState
---@return boolean
function transfer.interrupts(app)
  for _, identity in pairs(app.identities) do
    if identity.moving and identity.moving.phase ~= 'copy' then return true end
  end
  return false
end

--- A volume of the program whose move would stop a new run, or nil.
---@param app AppState
---@param program Placeable
---@return string?
function transfer.closed_volume(app, program)
  for _, name in ipairs(program.volumes or {}) do
    local moving = (app.identities[name] or {}).moving
    if moving and (moving.phase ~= 'copy' or moving.runs) then return name end
  end
  return nil
end

--- The answer to a request for a run that has to wait for a move, or nil.
---@param app AppState
---@param program Placeable
---@return Answer?
function transfer.refusal(app, program)
  local name = transfer.closed_volume(app, program)
  return name and { code = 'busy', error = ('The volume "%s" is being moved. Try again when that has ended.'):format(name), retry = true } or nil
end

---@param round Round
---@param app AppState
---@param names string[]
---@param text string
---@param code? CauseCode Default: `cancelled`.
function transfer.cancel(round, app, names, text, code)
  for _, name in ipairs(names) do
    local identity = app.identities[name]
    local moving = identity.moving
    if moving and moving.phase == 'promote' then
      -- The target may still promote its snapshot. A later generation makes that folder outdated.
      local target_id = identity.host_id
      -- With a new lease, as after the loss of a host.
      identity.away = true
      identity = volumes.assign(round, app, name, round:host(moving.from), 'keep')
      stored.note_former(identity, target_id, 'diverged')
    end
    if moving then
      identity.moving, identity.stayed = nil, { to = moving.to, text = text, cause = { code = code or 'cancelled' }, at = round.now, hurried = moving.hurried }
      round:note(app, ('the volume "%s" stays on %s: %s'):format(name, moving.from, text))
    end
  end
end

---@param round Round
---@param moving MoveState
---@param name string
---@return string?
local function host_failure(round, moving, name)
  local host = round:host(name)
  if not host.alive then return name .. ' ' .. silence.text(host) end
  if host.facts and not stored.keeper(host) then return ('the keeper of %s does not answer'):format(name) end
  local is_silent = not (host.facts and host.facts.volumes) and moving.phase ~= 'copy'
  return is_silent and round:reached(moving.entered + silence_ms) and name .. ' does not report its volumes' or nil
end

--- What the source has sent in this phase. Nil until it has sent all volumes.
---@param round Round
---@param app AppState
---@param names string[]
---@param moving MoveState
---@return table<string, SentFacts>? sent
---@return string? failure
local function sent_by_source(round, app, names, moving)
  local failure = host_failure(round, moving, moving.from) or host_failure(round, moving, moving.to)
  if failure then return nil, failure end
  if #names ~= moving.count then return nil, 'one of its volumes was replaced' end
  local found = {}
  for _, name in ipairs(names) do
    local sent = stored.on(round:host(moving.from), app, name).sent
    if app.identities[name].lost then return nil, ('the volume "%s" is lost'):format(name) end
    if not (sent and sent.token == moving.token and sent.phase == moving.phase) then return nil end
    if sent.failure then return nil, sent.failure end
    found[name] = sent
  end
  return found
end

---@param round Round
---@param app AppState
---@param names string[]
---@param phase 'stop'|'promote'
---@param moving MoveState
local function enter(round, app, names, phase, moving)
  for _, name in ipairs(names) do
    ---@type MoveState
    local own = func.copy(moving)
    own.phase, own.entered = phase, round.now
    app.identities[name].moving = own
  end
end

--- Notes the runs that have the volumes. Returns whether the move waits for them. The source keeps sending meanwhile.
---@param round Round
---@param app AppState
---@param names string[]
---@param moving MoveState
---@return boolean
local function awaits_runs(round, app, names, moving)
  local found, since = json.array {}, moving.runs and moving.runs.since or round.now
  for _, instance in pairs(app.instances) do
    local is_active = instance.kind and not instance.result and not instance.leaving
    if is_active and volumes.shared({ volumes = names }, instances.program(app, instance))[1] then
      found[#found + 1] = ('%s.%d'):format(instance.process, instance.index)
    end
  end
  for _, name in ipairs(names) do app.identities[name].moving.runs = found[1] and { names = func.copy(found), since = since } or nil end
  local is_hurried = moving.hurried or (round:host(moving.from).facts or {}).shutting_down
  return found[1] ~= nil and not is_hurried and not round:reached(since + (moving.patience or 0))
end

--- A phase returns the reason for which the move fails, or nil.
---@type table<string, fun(round: Round, app: AppState, names: string[], moving: MoveState): string?>
local phases = {}

function phases.copy(round, app, names, moving)
  local sent, failure = sent_by_source(round, app, names, moving)
  ---@type Host, Release?
  local target, spec = round:host(moving.to), releases.spec(app, app.release)
  if not sent or releases.update(app) or not target.facts then
    -- This can take long, so jobs may start again. A new leader gets its first reports within seconds.
    local is_reported = target.facts and round:host(moving.from).facts
    if moving.runs and (is_reported or round:reached(moving.runs.since + (moving.patience or 0))) then
      for _, name in ipairs(names) do app.identities[name].moving.runs = nil end
    end
    return failure
  end
  local group = promote.group(spec, names)
  if #func.filter(group.volumes, function(name) return app.volumes[name] ~= nil end) > #names then
    return 'a deployment has changed which volumes belong together'
  end
  local obstacle = promote.obstacle(app, group, target)
  if obstacle then return ('%s cannot take it: %s'):format(target.name, obstacle) end
  for _, member in ipairs(spec and group.members or {}) do
    if spec and not round:has_image(target, app, (spec.processes[member] or spec.jobs[member]).image) then
      return round:reached(moving.entered + 10 * silence_ms) and ('the image of %s has not arrived on %s'):format(member, target.name) or nil
    end
  end
  if not awaits_runs(round, app, names, moving) then enter(round, app, names, 'stop', moving) end
  return nil
end

function phases.stop(round, app, names, moving)
  local sent, failure = sent_by_source(round, app, names, moving)
  if not sent or instances.holder(app, { volumes = names }, function(instance) return not instance.held end) then return failure end
  local source, target = round:host(moving.from), round:host(moving.to)
  for name, each in pairs(sent) do
    if damage.is_known(target, app, name, each.snapshot) then return ('its copy on %s is damaged'):format(target.name) end
    -- The source sends again if a container has had the volume since.
    local folder = volumes.copy_on(source, app, name)
    if not folder or folder.busy or folder.used ~= each.used or not stored.keeper(target) then return nil end
  end
  for name, each in pairs(sent) do promote.claim(round, app, name, target, each.snapshot) end
  enter(round, app, names, 'promote', moving)
  return nil
end

function phases.promote(round, app, names, moving)
  local source, target = round:host(moving.from), round:host(moving.to)
  local is_done, failure = true, host_failure(round, moving, moving.to)
  for _, name in ipairs(names) do
    local identity, refused = app.identities[name], stored.on(target, app, name).refused
    is_done = is_done and not identity.claim
    if refused and refused.generation == identity.generation then failure = ('%s: %s'):format(target.name, refused.text) end
  end
  if not (is_done or moving.done) then
    -- Without the source, the target has the only data.
    return #names == moving.count and volumes.has_files(volumes.copy_on(source, app, names[1])) and failure or nil
  end
  local done = moving.done or round:mark()
  for _, name in ipairs(names) do app.identities[name].moving.done = func.copy(done) end
  for _, name in ipairs(instances.is_applied(round, done) and names or {}) do
    app.identities[name].moving = nil
    stored.note_former(app.identities[name], source.id, 'move')
  end
  return nil
end

---@param round Round
---@param app AppState
function transfer.step(round, app)
  local moves = {}
  for name, identity in pairs(app.identities) do
    if identity.pending and instances.is_applied(round, identity.pending) then identity.pending = nil end
    local token = identity.moving and identity.moving.token
    if token then moves[token] = moves[token] or {} table.insert(moves[token], name) end
  end
  for _, names in pairs(moves) do
    local moving = app.identities[names[1]].moving --[[@as MoveState]]
    local failure = phases[moving.phase](round, app, names, moving)
    local has_hosts = round:host(moving.from).alive and round:host(moving.to).alive
    if failure then transfer.cancel(round, app, names, failure, has_hosts and 'other' or 'host-lost') end
  end
end

return transfer
