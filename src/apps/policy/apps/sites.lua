--- An app that serves from several data centres. Only the first of them runs its jobs and `prepare`.
local constants = require 'stellwerk/apps/constants'
local guards = require 'stellwerk/apps/guards'
local json = require 'stellwerk/json'
local releases = require 'stellwerk/apps/releases'
local volumes = require 'stellwerk/apps/volumes'
local sites = {}

local most = constants.max_sites

---@class SitesButton
---@field sites? any

--- The other site that runs the jobs and `prepare`, or nil if this cluster does.
---@param app AppState
---@return string?
function sites.of_jobs(app)
  local first = app.sites and app.sites.names[1]
  return first and first ~= app.sites.here and first or nil
end

--- Each site would write to a volume of its own.
---@param app AppState
---@param spec Release?
---@return Answer?
local function volume_refusal(app, spec)
  local volume = next(volumes.users(spec))
  local text = '%s cannot serve from several sites with the volume "%s", because each site would have other data.'
  return volume and { code = 'conflict', error = text:format(app.name, volume) }
end

--- Why the app cannot run this release, or nil.
---@param app AppState
---@param spec Release
---@return Answer?
function sites.refusal(app, spec) return app.sites and volume_refusal(app, spec) end

--- A copy of the wish, or nil if it is invalid.
---@param wish any
---@return AppState.sites?
local function checked(wish)
  local names, seen = json.array {}, {}
  for index, name in ipairs(type(wish) == 'table' and type(wish.names) == 'table' and wish.names or {}) do
    if type(name) ~= 'string' or #name > 24 or not name:find '^[%l%d][%l%d-]*$' or seen[name] then return nil end
    names[index], seen[name] = name, true
  end
  return #names >= 2 and #names <= most and seen[wish.here or ''] and { names = names, here = wish.here } or nil
end

--- The action `sites`. The list belongs to the app and not to a release, so that no rollback starts the jobs twice.
---@param round Round
---@param app AppState
---@param button SitesButton
---@return Answer
function sites.set(round, app, button)
  local locked, wish = guards.refusal(round, app, {}), checked(button.sites)
  if locked then return locked end
  if button.sites ~= nil then
    if not wish then return { code = 'invalid', error = ('sites must have 2 to %d different names, and one of them as here.'):format(most) } end
    local refused = volume_refusal(app, releases.spec(app, app.release))
      or volume_refusal(app, releases.spec(app, (releases.update(app) or {}).release))
    if refused then return refused end
  end
  app.sites = wish
  return {}
end

---@alias SitesDeploy fun(round: Round, app: AppState, button: SitesButton, sender: Sender): Answer

--- Lets the action `deploy` set the list, because a new app must have it before its first `prepare`.
---@param deploy SitesDeploy
---@return SitesDeploy
function sites.with_list(deploy)
  return function(round, app, button, sender)
    local before = app.sites
    local answer = button.sites ~= nil and sites.set(round, app, button) or {}
    if not answer.error then answer = deploy(round, app, button, sender) end
    if answer.error then app.sites = before end
    return answer
  end
end

return sites
