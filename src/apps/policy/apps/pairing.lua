--- The pair that an app forms with its standby in another site: its creation, and the actions that each role allows.
local domains = require 'stellwerk/apps/domains'
local releases = require 'stellwerk/apps/releases'
local stored = require 'stellwerk/apps/stored'
local volumes = require 'stellwerk/apps/volumes'
local pairing = {}

---@type PartnerFacts
local unknown = { answers = true, apps = {}, unpaired = {}, ended = {}, refusals = {} }

--- Only the agent of the leader talks to other sites.
---@param round Round
---@return StandbyFacts?
function pairing.facts(round) return ((round.input.hosts or {})[round.input.current_host] or {}).standby end

---@param round Round
---@param site string
---@return PartnerFacts
function pairing.partner(round, site)
  local facts = pairing.facts(round)
  return facts and facts.sites[site] or unknown
end

--- What the other site says about the app now, or nil.
---@param round Round
---@param app AppState
---@return PairFacts?
function pairing.report(round, app)
  local told = pairing.partner(round, app.standby.site).apps[app.name]
  return told and told.pair == app.standby.pair and told or nil
end

--- `isHeldBack` of src/apps/model/standby.ts.
---@param app AppState
---@return boolean
function pairing.holds_back(app)
  local standby = app.standby
  return standby ~= nil and (standby.role == 'standby' or standby.switching ~= nil and standby.switching.phase ~= 'copy')
end

--- They start nothing, and change nothing that the active site decides.
local harmless = { connection = true, distrust = true, survey = true, ['end-run'] = true, ['keep-run'] = true, ['site-switch'] = true, takeover = true,
  recovered = true }

--- Why the role of this site forbids the action, or nil.
---@param round Round
---@param app AppState
---@param action string
---@return Answer?
function pairing.refusal(round, app, action)
  if not pairing.holds_back(app) or harmless[action] then return nil end
  local site = app.standby.site
  if app.standby.role == 'active' then return { code = 'busy', error = ('%s is being switched to the site %s.'):format(app.name, site), retry = true } end
  if action == 'discard-snapshot' then return nil end
  if action == 'remove' then
    local text = '%s still keeps its standby of %s here. First remove standby from stellwerk.yaml and deploy, or run here: stellwerk sites refuse %s'
    return pairing.report(round, app) and { code = 'other-site', error = text:format(site, app.name, site) } or nil
  end
  local text = 'This site is the standby of %s. Send the command to the site %s, or move the app here: stellwerk sites %s'
  local way = pairing.partner(round, site).answers and ('switch %s %s --to %s'):format(app.name, (pairing.facts(round) or {}).here or 'SITE', site)
  return { code = 'other-site', error = text:format(app.name, site, way or ('takeover ' .. app.name)) }
end

--- The note of the action `distrust` in a standby.
---@param round Round
---@param app AppState
---@return string
function pairing.distrust_text(round, app)
  local site = app.standby.site
  local text = pairing.report(round, app) and 'This site tells %s to distrust these releases of %s too. If one of them serves, the app stops there.'
    or 'The site %s is not heard as the active site of %s, and may run these releases until it is.'
  return (text .. ' See: stellwerk status %s --to %s'):format(site, app.name, app.name, site)
end

--- Why the app cannot have this release and the standby that `wish` names, or nil. Without a wish, it keeps its standby.
---@param round Round
---@param app AppState
---@param spec Release?
---@param wish any The name of a site, or false.
---@return string?
function pairing.problem(round, app, spec, wish)
  if wish == false or wish == nil and not app.standby then return nil end
  for name in pairs(volumes.users(spec)) do
    if stored.settings(spec, name).plain then return ('standby: the volume "%s" has snapshots: false, so it can have no copy in another site.'):format(name) end
  end
  local facts = pairing.facts(round)
  if wish == nil or app.standby and (wish == app.standby.site or facts and wish == facts.here) then return nil end
  if type(wish) ~= 'string' then return 'standby must be the name of a site.' end
  if domains.production_of(app.name) then return 'A stage has no standby.' end
  if facts and wish == facts.here then return ('standby: this cluster is the site %s itself. Name the other one.'):format(wish) end
  if not (facts and facts.accepted[wish]) then
    local text = 'standby: this site and %s have not accepted each other. Link them, and let an administrator run: stellwerk sites accept %s'
    return text:format(wish, wish)
  end
  return nil
end

---@alias PairDeploy fun(round: Round, app: AppState, button: { standby: any, release: any }, sender: Sender): Answer

--- Lets the action `deploy` begin and end the pair. It belongs to the app, so no rollback changes it.
---@param deploy PairDeploy
---@return PairDeploy
function pairing.with_wish(deploy)
  return function(round, app, button, sender)
    local wish = button.standby
    local spec = type(button.release) == 'string' and releases.file(round, app.name, button.release) or nil
    local problem = pairing.problem(round, app, spec, wish)
    if problem then return { code = 'conflict', error = problem } end
    local answer = deploy(round, app, button, sender)
    if not answer.error and wish ~= nil then answer.note = pairing.set(round, app, wish) or answer.note end
    return answer
  end
end

---@param told PairFacts?
---@return boolean
local function has_stepped_down(told) return told ~= nil and told.role == 'standby' and not told.handed end

--- Remembers the pair if the other site may have to step down, and returns a note.
---@param round Round
---@param app AppState
---@return string
local function end_pair(round, app)
  local own, is_safe = app.standby --[[@as StandbyState]], has_stepped_down(pairing.report(round, app))
  local text = own.site .. ' is no longer the standby.'
  if not is_safe and own.epoch > 0 and not own.recovered then
    app.ended_pairs = app.ended_pairs or {}
    app.ended_pairs[own.site] = { pair = own.pair, epoch = own.epoch, bases = own.bases }
    text = text .. ' If it may return, keep it linked and accepted, so that it learns that the app has moved.'
  end
  for _, identity in pairs(app.identities) do
    is_safe = is_safe and not (identity.lost or identity.away or identity.gap)
  end
  if is_safe and own.cause ~= 'takeover' then return ('%s To delete its copy, run there: stellwerk apps remove %s --volumes'):format(text, app.name) end
  return ('%s It may have writes that %s lacks here. See: stellwerk status --to %s'):format(text, app.name, own.site)
end

--- Forgets each ended pair whose other site no longer claims the app.
---@param round Round
---@param app AppState
function pairing.forget_ended(round, app)
  local open = {}
  for site, ended in pairs(app.ended_pairs or {}) do
    local partner = pairing.partner(round, site)
    local told = partner.apps[app.name]
    local is_over = partner.unpaired[app.name] or told and told.pair ~= ended.pair or has_stepped_down(told)
    open[site] = not is_over and ended or nil
  end
  app.ended_pairs = next(open) and open or nil
end

--- After a switch, the manifest names the site in which the app runs.
---@param round Round
---@param app AppState
---@param wish string|false
---@return string? note
function pairing.set(round, app, wish)
  if app.standby and (wish == app.standby.site or wish == (pairing.facts(round) or {}).here) then return nil end
  local note = app.standby and end_pair(round, app)
  app.standby = wish and { site = wish, pair = volumes.new_id(round), role = 'active', epoch = 0, since = round.now, bases = {}, volumes = {} } or nil
  return note
end

--- The action `standby`, which stands for the deployment of an unchanged release.
---@param round Round
---@param app AppState
---@param button { standby: any }
---@return Answer
function pairing.apply(round, app, button)
  local problem = pairing.problem(round, app, stored.spec(app), button.standby or false)
  if problem then return { code = 'conflict', error = problem } end
  return { note = pairing.set(round, app, button.standby or false) }
end

return pairing
