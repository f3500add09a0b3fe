--- Makes a standby the active site, with the snapshots that the other site has handed over or with the newest copies.
local damage = require 'stellwerk/apps/damage'
local entries = require 'stellwerk/apps/entries'
local func = require 'stellwerk/func'
local halt = require 'stellwerk/apps/halt'
local mirror = require 'stellwerk/apps/mirror'
local pairing = require 'stellwerk/apps/pairing'
local plan = require 'stellwerk/apps/plan'
local promote = require 'stellwerk/apps/promote'
local releases = require 'stellwerk/apps/releases'
local stored = require 'stellwerk/apps/stored'
local turns = require 'stellwerk/apps/turns'
local volumes = require 'stellwerk/apps/volumes'
local takeover = {}

---@class Pick
---@field host Host
---@field id string
---@field generation number
---@field snapshot string
---@field up_to number

---@param round Round
---@param app AppState
---@param picks table<string, Pick>
---@param start { epoch: number, cause: 'switch'|'return'|'takeover' }
function takeover.activate(round, app, picks, start)
  local before, bases = app.standby, {}
  ---@cast before StandbyState
  for name, pick in pairs(picks) do
    local identity = promote.claim(round, app, name, pick.host, pick.snapshot, pick.id)
    -- The other site may have had later generations than this copy.
    identity.generation = math.max(identity.generation, pick.generation + 1, (before.volumes[name] or pick).generation + 1)
    local left = (before.left or {})[name]
    if left and left.id == identity.id then
      identity.formers, identity.forks, identity.missed_copies = left.formers, left.forks, left.missed_copies
    end
    bases[name] = { id = pick.id, generation = pick.generation, snapshot = pick.snapshot, up_to = pick.up_to, at = round.now }
  end
  app.standby = { site = before.site, pair = before.pair, routers = before.routers, role = 'active', epoch = start.epoch, cause = start.cause,
    since = round.now, mark = round:mark(), next_turn = before.next_turn, bases = bases, volumes = {} }
  app.hostname_stems, app.since = before.stems, round.now
  turns.begin(round, app)
  halt.start(round, app)
  round:note(app, ('continues here after the site %s'):format(before.site))
end

---@param host Host
---@param app AppState
---@param name string
---@param base BaseSnapshot
---@return Pick?
local function base_on(host, app, name, base)
  local is_there = host.facts and host.facts.volumes and stored.has_snapshot(host, app, name, base.snapshot)
  return is_there and not damage.is_known(host, app, name, base.snapshot)
    and { host = host, id = base.id, generation = base.generation, snapshot = base.snapshot, up_to = base.up_to } or nil
end

--- The hosts for exactly these snapshots. Otherwise nil and the name of a volume that none has.
---@param round Round
---@param app AppState
---@param bases table<string, BaseSnapshot>
---@return table<string, Pick>?
---@return string?
function takeover.handed(round, app, bases)
  local picks = {}
  for name, base in pairs(bases) do
    -- Volumes that belong together are all on the host of their copies, or on their former one.
    local former = func.filter(round.host_list, function(host) return volumes.has_files(volumes.copy_on(host, app, name)) end)
    for _, hosts in ipairs { former, { round:host((app.standby.volumes[name] or {}).host or '') }, round.host_list } do
      for _, host in ipairs(hosts) do picks[name] = picks[name] or base_on(host, app, name, base) end
    end
    if not picks[name] then return nil, name end
  end
  return picks
end

--- By their time: what the host has of the volume.
---@param host Host
---@param app AppState
---@param name string
---@return table<number, Pick>
local function copies_on(host, app, name)
  local found, base, id = {}, app.standby.bases[name], app.standby.volumes[name].id
  for _, copy in ipairs(host.facts and host.facts.volumes and stored.on(host, app, name).replicas or {}) do
    -- Copies that this site has made while it was active end with the generation of the base.
    if copy.id == id and not (base and base.id == id and copy.generation <= base.generation and base_on(host, app, name, base)) then
      found[copy.at] = { host = host, id = id, generation = copy.generation, snapshot = copy.snapshot, up_to = copy.at }
    end
  end
  if base and base.id == id then found[base.up_to] = base_on(host, app, name, base) end
  return found
end

---@param one Pick
---@param other Pick
---@return boolean
local function is_newer(one, other) return one.generation > other.generation or one.generation == other.generation and one.up_to > other.up_to end

---@param hosts Host[]
---@param app AppState
---@param name string
---@return Pick?
local function newest_copy(hosts, app, name)
  local best
  for _, host in ipairs(hosts) do
    for _, pick in pairs(copies_on(host, app, name)) do
      if not best or is_newer(pick, best) then best = pick end
    end
  end
  return best
end

--- The newest copies of one moment on one host. A set with more of the volumes wins.
---@param round Round
---@param app AppState
---@param names string[]
---@param is_mixed boolean They may have different times.
---@return table<string, Pick>
local function newest_set(round, app, names, is_mixed)
  local best, best_count, best_pick = {}, 0, nil
  for _, host in ipairs(round.host_list) do
    local sets = {}
    for _, name in ipairs(names) do
      for at, pick in pairs(is_mixed and { newest_copy({ host }, app, name) } or copies_on(host, app, name)) do
        sets[at] = sets[at] or {}
        sets[at][name] = pick
      end
    end
    for _, set in pairs(sets) do
      local picks = func.values(set)
      if #picks > best_count or #picks == best_count and is_newer(picks[1], best_pick --[[@as Pick]]) then
        best, best_count, best_pick = set, #picks, picks[1]
      end
    end
  end
  return best
end

---@param app AppState
---@param name string
---@param pick Pick
---@return string
local function export_command(app, name, pick) return ('stellwerk volumes export %s/%s %s.tar --at %s'):format(app.name, name, name, pick.snapshot) end

--- The copy of an idle volume is complete for longer than its own time says, unless a later release writes elsewhere.
-- All get the same time, by which the other site recognizes them as a set.
---@param round Round
---@param app AppState
---@param set table<string, Pick>
local function extend_times(round, app, set)
  local known, up_to = pairing.partner(round, app.standby.site).up_to or {}, math.huge
  for name, pick in pairs(set) do
    local is_last = pick.generation == app.standby.volumes[name].generation and not is_newer(newest_copy({ pick.host }, app, name) or pick, pick)
    local told = is_last and not app.standby.lacks and known[('%s/%s %s'):format(app.name, name, pick.host.name)] or 0
    up_to = math.min(up_to, math.max(pick.up_to, told))
  end
  for _, pick in pairs(set) do pick.up_to = up_to end
end

---@alias TakeoverButton { by: any, empty: any, mixed: any }

--- The copies with which a group of volumes starts, or why it cannot.
---@param round Round
---@param app AppState
---@param names string[]
---@param button TakeoverButton
---@return table<string, Pick> set
---@return string? problem
local function choose_set(round, app, names, button)
  local copied = func.filter(names, function(name) return newest_copy(round.host_list, app, name) ~= nil end)
  local set = newest_set(round, app, copied, false)
  if #func.keys(set) == #copied then return set end
  set = newest_set(round, app, copied, true)
  local apart = func.filter(copied, function(name) return not set[name] end)[1]
  if button.mixed == true and (not apart or button.empty == true) then return set end
  local text = ('The volumes "%s" belong together, but their copies '):format(table.concat(copied, '", "'))
  if not apart then return set, text .. 'have different times. A database may not work with them. To start with them anyway, add --mixed.' end
  local save = export_command(app, apart, newest_copy(round.host_list, app, apart) --[[@as Pick]])
  return set, text .. ('are on different hosts. See "A site is lost" in docs/reference/standby.md. First save this one: %s'):format(save)
end

--- Why the app may still run in the other site, or nil and the next epoch.
---@param round Round
---@param app AppState
---@return Answer?
---@return number?
local function danger(round, app)
  local standby, told = app.standby, pairing.report(round, app)
  ---@cast standby StandbyState
  local partner = pairing.partner(round, standby.site)
  if told and told.role == 'standby' and told.epoch > standby.epoch then return nil, told.epoch end
  -- The other site has come back with a state from before it was active.
  local is_behind = told and told.role == 'standby' and told.epoch < standby.epoch and not (told.handed or standby.handed)
  local is_outdated = is_behind or told and (standby.ahead or told.recovered)
  if is_outdated or not partner.answers or partner.unpaired[app.name] == 'absent' then return nil, standby.epoch + 1 end
  local way = told and told.role == 'active' and ('To move the app without a loss: stellwerk sites switch %s %s --to %s')
    :format(app.name, (pairing.facts(round) or {}).here, standby.site) or 'To take over all the same, first switch its hosts off.'
  return { code = 'site-answers', error = ('The site %s still answers, so %s could run twice. %s'):format(standby.site, app.name, way), retry = true }
end

--- Reverses the renames that the standby has not followed. A release with the new name would otherwise get an empty volume.
---@param app AppState
---@param picks table<string, Pick>
---@param twins table<string, Pick> The copies under names that the release does not use.
---@return string[] notes
local function keep_former_names(app, picks, twins)
  local notes = {}
  for _, name in ipairs(func.keys(picks)) do
    local to = (app.renamed or {})[name]
    if to and not picks[to] then
      for earlier, present in pairs(app.renamed) do app.renamed[earlier] = present == to and name or present end
      app.renamed[name], app.renamed[to] = nil, name
      notes[#notes + 1] = ('The volume "%s" has its former name "%s" again.'):format(to, name)
      if twins[to] and twins[to].up_to > picks[name].up_to then
        local text = 'A newer copy under the name "%s" stays only until the next switch. To save it: %s'
        notes[#notes + 1] = text:format(to, export_command(app, to, twins[to]))
      end
    end
  end
  return notes
end

---@param round Round
---@param app AppState
---@param picks table<string, Pick>
---@param notes string[]
local function note_newer_copies(round, app, picks, notes)
  for _, name in ipairs(func.keys(picks)) do
    local newest = newest_copy(round.host_list, app, name)
    if newest and newest.snapshot ~= picks[name].snapshot and is_newer(newest, picks[name]) then
      local text = 'The volume "%s" has a newer copy, which does not fit the other volumes and will expire. To save it: %s'
      notes[#notes + 1] = text:format(name, export_command(app, name, newest))
    end
  end
end

--- The ways to continue without a copy, in the order of their loss.
---@param round Round
---@param app AppState
---@param name string
---@return string
local function missing_copy(round, app, name)
  local lost, has_snapshots = {}, false
  for _, host in ipairs(round.host_list) do
    if (round.state.hosts[host.name] or {}).lost then lost[#lost + 1] = host.name end
    for id in stored.on(host, app, name).snapshots:gmatch '%S+' do
      has_snapshots = has_snapshots or not damage.is_known(host, app, name, id)
    end
  end
  return ('No available host of this site has a sound copy of the volume "%s".'):format(name)
    .. (lost[1] and (' A lost host may have one, so first try to bring back %s.'):format(table.concat(lost, ', ')) or '')
    .. ' To start it without data, add --empty.'
    .. (has_snapshots and (' You can then restore an older snapshot. See: stellwerk volumes snapshots %s/%s'):format(app.name, name) or '')
end

--- The action `takeover`.
---@param round Round
---@param app AppState
---@param button TakeoverButton
---@return Answer
function takeover.apply(round, app, button)
  local standby = app.standby
  if not standby then return { code = 'not-found', error = ('%s has no standby: it runs only in this site.'):format(app.name) } end
  if standby.role == 'active' then return { repeated = true } end
  local refusal, epoch = danger(round, app)
  if refusal then return refusal end
  if not app.release then
    return { code = 'unavailable', error = ('No release of %s has arrived from %s, so nothing can start.'):format(app.name, standby.site) }
  end
  if plan.awaits_report(round) or next(app.instances) or next(app.volumes) then
    return { code = 'busy', error = app.name .. ' is not ready here yet.', retry = true }
  end
  local picks, twins, used, up_to = {}, {}, volumes.users(releases.spec(app, app.release)), nil
  local emptied = {}
  for _, each in ipairs(mirror.groups(app)) do
    local set, problem = choose_set(round, app, each.names, button)
    if problem then return { code = 'needs-consent', error = problem } end
    if used[each.names[1]] then extend_times(round, app, set) end
    for _, name in ipairs(each.names) do
      local paired = standby.volumes[name]
      -- A renamed volume has two names until the release with the new one has arrived.
      local is_twin = not used[name] and func.filter(func.keys(used), function(other) return (standby.volumes[other] or {}).id == paired.id end)[1]
      local pick = not is_twin and set[name] or nil
      twins[name] = is_twin and set[name] or nil
      if not pick and used[name] then
        if button.empty ~= true then return { code = 'needs-consent', error = missing_copy(round, app, name) } end
        emptied[#emptied + 1] = name
      end
      -- It would be replaced before it is set aside as diverged data.
      if pick and not standby.handed and volumes.has_files(volumes.copy_on(pick.host, app, name)) then
        return { code = 'busy', error = ('%s has not set its former folder of the volume "%s" aside yet.'):format(pick.host.name, name), retry = true }
      end
      picks[name], up_to = pick, pick and used[name] and math.min(up_to or math.huge, pick.up_to) or up_to
    end
  end
  local notes = keep_former_names(app, picks, twins)
  for _, name in ipairs(emptied) do notes[#notes + 1] = ('The volume "%s" starts without data.'):format(name) end
  note_newer_copies(round, app, picks, notes)
  if standby.lacks then
    local text = 'r%d had not arrived from %s, so r%d starts. Its data may come from the later release.'
    table.insert(notes, 1, text:format(standby.lacks, standby.site, app.release))
  end
  if standby.ended then
    notes[#notes + 1] = ('%s had ended the pair, so it does not stop %s when it returns. Remove the app there.'):format(standby.site, app.name)
  end
  takeover.activate(round, app, picks, { epoch = epoch --[[@as number]], cause = 'takeover' })
  entries.revise(round, app)
  entries.keep_action(app, { action = 'takeover', site = standby.site, by = type(button.by) == 'string' and button.by:sub(1, 100) or nil })
  return { dataUpTo = up_to, note = notes[1] and table.concat(notes, '\n') }
end

return takeover
