--- Keeps a standby ready: it takes over the releases and settings of the active site, and chooses the hosts for the copies.
local connections = require 'stellwerk/apps/connections'
local domains = require 'stellwerk/apps/domains'
local func = require 'stellwerk/func'
local json = require 'stellwerk/json'
local plan = require 'stellwerk/apps/plan'
local promote = require 'stellwerk/apps/promote'
local publish = require 'stellwerk/apps/publish'
local releases = require 'stellwerk/apps/releases'
local secrets = require 'stellwerk/apps/secrets'
local shape = require 'stellwerk/apps/shape'
local silence = require 'stellwerk/apps/silence'
local stored = require 'stellwerk/apps/stored'
local variables = require 'stellwerk/apps/variables'
local volumes = require 'stellwerk/apps/volumes'
local mirror = {}

--- How long a host keeps its copies if it still answers without its agent, or if no other host can get them.
local lost_ms = 300000

---@param release KeptRelease
---@return string
function mirror.origin(release) return release.origin or release.id end

--- The other site has the rights of a person who may deploy only this app.
---@param app AppState
---@return Sender
local function sender_of(app) return { roles = { app.name } } end

--- The app as it would be without a release, and with its volumes on the hosts of their copies.
---@param app AppState
---@return AppState
local function as_new(app)
  local planned = {}
  for key, value in pairs(app) do planned[key] = value end
  planned.release, planned.previous, planned.specs, planned.volumes = nil, nil, {}, {}
  for name, each in pairs(app.standby.volumes) do planned.volumes[name] = each.host end
  return planned
end

---@param round Round
---@param app AppState
---@param release KeptRelease
---@return boolean
local function has_images(round, app, release)
  for image in release.images:gmatch '%S+' do
    if not next(round:hosts_with(app, image)) then return false end
  end
  return true
end

--- After a rename or the upgrade of a database, only the earlier release can use the copies that the site has.
---@param app AppState
---@param told PairFacts
---@param spec Release
---@param before Release?
---@return boolean
local function has_new_copies(app, told, spec, before)
  local known = volumes.users(before)
  for name in pairs(before and volumes.users(spec) or {}) do
    if not known[name] and told.volumes[name] and not (app.standby.volumes[name] or {}).current then return false end
  end
  return true
end

--- Why the release must not get its addresses and connections here, or nil.
---@param round Round
---@param app AppState
---@param spec Release
---@return string?
local function conflict(round, app, spec)
  local excess = plan.excess(spec) or plan.door_problem(round, spec)
  if excess then return excess end
  local planned, sender = as_new(app), sender_of(app)
  spec = variables.planned(round, planned, spec)
  return secrets.refusal(app.name, spec) or domains.admit(round, planned, spec, sender).refusal
    or connections.refusal(round, planned, spec, sender, {}) or publish.conflict(round, planned, spec)
end

--- The releases of the active site whose files this one has, under the numbers that they have there.
---@param round Round
---@param app AppState
---@param told PairFacts
---@return KeptRelease[]
local function listed(round, app, told)
  local known, found = {}, json.array {}
  for _, release in ipairs(app.releases) do known[mirror.origin(release)] = known[mirror.origin(release)] or release end
  for _, each in ipairs(told.releases) do
    local kept, id = known[each.origin], told.files[each.origin]
    local own = kept and not (kept.distrusted and kept.number < each.number) and kept or nil
    local spec = not own and id and releases.file(round, app.name, id)
    if spec and not shape.problem(spec) then
      own = { id = id, commit = spec.commit, uncommitted = spec.uncommitted, note = spec.note, occasion = func.copy(spec.occasion),
        images = table.concat(releases.images(spec), ' '), prepare = spec.prepare and true }
    end
    if own then
      found[#found + 1] = { number = each.number, origin = each.origin, by = each.by, at = each.at, follows = each.follows, outcome = 'done',
        id = own.id, commit = own.commit, uncommitted = own.uncommitted, note = own.note, occasion = own.occasion, images = own.images,
        prepare = own.prepare, distrusted = own.distrusted, served = not own.distrusted or nil }
    end
  end
  return found
end

--- Returns why the release that serves in the active site could not serve here, or nil.
---@param round Round
---@param app AppState
---@param told PairFacts
---@return string? problem
---@return Release? coming That release, while it waits for its images or volumes.
local function follow_releases(round, app, told)
  ---@type KeptRelease?, Release?
  local before, before_spec = releases.find(app, app.release), releases.spec(app, app.release)
  app.releases = listed(round, app, told)
  ---@type KeptRelease?
  local wanted = releases.find(app, told.release)
  local is_same = before and wanted and before.id == wanted.id
  local spec = is_same and before_spec or wanted and releases.file(round, app.name, wanted.id)
  local problem = wanted and wanted.distrusted and ('r%d depends on a key that was stolen.'):format(wanted.number)
    or spec and not is_same and conflict(round, app, spec) or nil
  local is_complete = wanted and spec and (is_same or has_images(round, app, wanted) and has_new_copies(app, told, spec, before_spec))
  local chosen = is_complete and not problem and wanted or nil
  local coming = not problem and not chosen and spec or nil
  -- An earlier release is better than none while the next one is on its way.
  if not chosen and before then
    local same = func.filter(app.releases, function(each) return each.id == before.id end)[1]
    if not same and not releases.find(app, before.number) then table.insert(app.releases, before) end
    chosen, spec = same or releases.find(app, before.number) == before and before or nil, before_spec
  end
  if not (chosen and before and chosen.id == before.id and chosen.number == before.number) then
    app.specs, app.since = {}, chosen and round.now
    -- The variables of a loaded release have its former number.
    if chosen then variables.load_release(round, app, chosen.number, releases.file(round, app.name, chosen.id) or spec --[[@as Release]]) end
  end
  app.release, app.stopped = chosen and chosen.number, nil
  app.previous = chosen and (releases.find(app, chosen == wanted and told.previous or chosen.follows) or {}).number
  for _, each in ipairs(told.releases) do app.numbered = math.max(app.numbered, each.number) end
  app.standby.lacks = not (chosen and chosen == wanted) and told.release or nil
  return problem, coming
end

---@param app AppState
---@param settings ToldSettings
local function follow_settings(app, settings)
  local own = func.copy(settings)
  app.scaled, app.paused, app.lock, app.history, app.standby.stems = own.scaled, own.paused, own.lock, own.history, own.stems
  app.renamed, app.dropped = own.renamed, own.dropped
  ---@type Release?
  local spec = releases.spec(app, app.release)
  for name, program in pairs(spec and spec.jobs or {}) do
    app.jobs[name] = app.jobs[name] or { timer = { at = program.at } }
    app.jobs[name].suspended = own.suspended[name]
  end
end

--- A volume stays while the release of this site uses it. After a rename, a takeover would otherwise start it empty.
---@param app AppState
---@param told PairFacts
local function follow_volumes(app, told)
  local before, used = app.standby.volumes, volumes.users(releases.spec(app, app.release))
  app.standby.volumes = {}
  for name, each in pairs(before) do app.standby.volumes[name] = used[name] and each or nil end
  for name, each in pairs(told.volumes) do
    app.standby.volumes[name] = { id = each.id, generation = each.generation, host = (before[name] or {}).host, gap = func.copy(each.gap) }
  end
end

--- Whether the host has a copy of the present generation of each volume.
---@param app AppState
---@param group Group
---@param host Host
---@return boolean
local function has_copies(app, group, host)
  for _, name in ipairs(group.volumes) do
    local paired = app.standby.volumes[name]
    local function is_current(copy) return copy.id == paired.id and copy.generation == paired.generation end
    if paired and not func.filter(stored.on(host, app, name).replicas or {}, is_current)[1] then return false end
  end
  return true
end

--- A lost host is replaced at once, because a takeover has no data until then. If it returns before its successor has
-- the copies, it gets them back. That spares a full transfer after a reboot.
---@param round Round
---@param app AppState
---@param group Group
---@param present string?
---@return string?
local function receiver(round, app, group, present)
  local known, host = round.state.hosts[present or ''], round:host(present or '')
  local is_usable = known and known.pool and not (known.lost and round:reached(known.lost + lost_ms))
  local is_able = is_usable and (host.silent or host.alive and not (host.facts and promote.obstacle(app, group, host)))
  if is_able and (not stored.keeper(host) or has_copies(app, group, host)) then return present end
  local best, best_rank
  for _, each in ipairs(round.host_list) do
    if each.alive and each.facts and (round.state.hosts[each.name] or {}).pool then
      local has_data = stored.on(each, app, group.volumes[1]).snapshots ~= ''
      local rank = (promote.obstacle(app, group, each) and 0 or has_copies(app, group, each) and 16 or 8)
        + (each.name == present and 4 or 0) + (has_data and 2 or 0) + each.free_memory / math.max(1, each.memory)
      if not best or rank > best_rank then best, best_rank = each.name, rank end
    end
  end
  return best or is_usable and not host.alive and present or nil
end

--- The volumes of the pair, divided into those that must be on one host.
---@param app AppState
---@return { group: Group, names: string[] }[]
function mirror.groups(app)
  local spec, seen, found = releases.spec(app, app.release), {}, {}
  for _, name in ipairs(func.keys(app.standby.volumes)) do
    if not seen[name] then
      local group = promote.group(spec, { name })
      local names = func.filter(group.volumes, function(each) return app.standby.volumes[each] ~= nil end)
      for _, each in ipairs(names) do seen[each] = true end
      found[#found + 1] = { group = group, names = names }
    end
  end
  return found
end

--- The host on which a new volume will be needed. Its copy would otherwise start again when the release is adopted.
---@param app AppState
---@param coming Release?
---@param name string
---@return string?
local function future_host(app, coming, name)
  local used, first = volumes.users(releases.spec(app, app.release)), nil
  local mates = coming and not used[name] and func.copy(promote.group(coming, { name }).volumes) or {}
  table.sort(mates)
  for _, mate in ipairs(mates) do
    local host = (app.standby.volumes[mate] or {}).host
    if host and used[mate] then return host end
    first = first or host
  end
  return first
end

---@param round Round
---@param app AppState
---@param coming Release?
local function choose_receivers(round, app, coming)
  for _, each in ipairs(mirror.groups(app)) do
    local chosen = receiver(round, app, each.group, future_host(app, coming, each.names[1]) or app.standby.volumes[each.names[1]].host)
    for _, name in ipairs(each.names) do
      local paired = app.standby.volumes[name]
      local replicas = stored.on(round:host(chosen or ''), app, name).replicas or {}
      paired.host, paired.group = chosen, each.names[2] and each.names[1]
      paired.current = func.filter(replicas, function(copy) return copy.id == paired.id and copy.generation == paired.generation end)[1] and true
    end
  end
end

--- Why the app could not start here now, apart from its data, or nil.
---@param round Round
---@param app AppState
---@return string?
local function room_problem(round, app)
  for name, each in pairs(app.standby.volumes) do
    if not each.host then return ('No host has a pool for the volume "%s". See: stellwerk doctor'):format(name) end
    if (round.state.hosts[each.host] or {}).lost then
      local host = round:host(each.host)
      local next_step = host.silent and ('Another host with a pool gets a copy after %d minutes.'):format(lost_ms // 60000)
        or 'No other host has a pool.'
      local text = 'The copy of the volume "%s" is on %s, which %s. %s A takeover now has older data or none.'
      return text:format(name, each.host, silence.text(host), next_step)
    end
  end
  local spec = releases.spec(app, app.release)
  return spec and plan.of(round, as_new(app), spec, 0, sender_of(app)).refusal
end

--- `told` is absent while the active site is not heard. Call it only for an app without instances and volumes.
---@param round Round
---@param app AppState
---@param told PairFacts?
function mirror.step(round, app, told)
  local problem, coming
  if told then
    problem, coming = follow_releases(round, app, told)
    follow_settings(app, told.settings)
    follow_volumes(app, told)
  end
  choose_receivers(round, app, coming)
  app.standby.obstacle = problem or room_problem(round, app)
end

return mirror
