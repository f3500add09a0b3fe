--- Restricts the stages that have data from elsewhere: never less than the source, and never public unless the project
--- says so. The record belongs to the app, so no release can take it away.
local constants = require 'stellwerk/apps/constants'
local domains = require 'stellwerk/apps/domains'
local func = require 'stellwerk/func'
local releases = require 'stellwerk/apps/releases'
local restrictions = require 'stellwerk/apps/restrictions'
local copied = {}

local both = restrictions.both

--- `CopiedDataAction` of src/apps/model/copied-data.ts.
---@class CopiedButton
---@field from? any
---@field hash? any

---@param options RouterOptions
---@return boolean
local function is_restricted(options) return (options.basicAuth or options.allow or options.login) ~= nil end

---@param app AppState
---@return CopiedData?
local function record_of(app) return app.copied and not app.copied.dormant and app.copied or nil end

--- The restrictions of the stage, and the reason for them.
---@param round Round
---@param opened true? `opened` of the stage.
---@param record CopiedData
---@param spec Release
---@param own RouterOptions
---@return RouterOptions
---@return CopiedAccess
local function decide(round, opened, record, spec, own)
  ---@type RouterOptions
  local least = {}
  for _, each in pairs(record.sources) do least = both(least, each) end
  -- An outdated branch may still have a user or a password that the source has dropped.
  local result = both(least, { basicAuth = not least.basicAuth and own.basicAuth or nil, allow = own.allow, login = own.login, loginExempt = own.loginExempt })
  if is_restricted(result) then return result, is_restricted(least) and 'source' or 'own' end
  if opened and spec.isPublic then return {}, 'public' end
  if record.password then return { basicAuth = { [constants.stage_user] = record.password } }, 'password' end
  if (round.state.ui or {}).domain and spec.tls ~= 'off' then return { login = 'team', loginExempt = own.loginExempt }, 'login' end
  return { basicAuth = {} }, 'closed'
end

--- The options for the router, with the restrictions that the data of a stage needs. `own` are those of the app.
---@param round Round
---@param app AppState
---@param spec Release
---@param own RouterOptions?
---@return RouterOptions?
function copied.options(round, app, spec, own)
  local record = record_of(app)
  if not record then return own end
  return restrictions.replaced(own, (decide(round, app.opened, record, spec, own or {})))
end

--- Follows the sources. One that is removed leaves its last restrictions.
---@param round Round
---@param app AppState
function copied.follow(round, app)
  local record = record_of(app)
  if not record then return end
  for name in pairs(record.sources) do
    local source = round.apps[name]
    local spec = source and domains.specs_of(source)[1]
    if source and spec then
      record.sources[name] = func.copy(both({}, copied.options(round, source, spec, restrictions.in_force(source, spec.router)) or {}))
    end
  end
  local spec = domains.specs_of(app)[1]
  record.access = spec and select(2, decide(round, app.opened, record, spec, spec.router or {}))
  record.dormant = app.wipe
end

--- Call it before data from elsewhere gets into a volume of the stage.
---@param round Round
---@param app AppState
---@param source string?
function copied.add(round, app, source)
  local record = record_of(app) or { sources = {}, mark = round:mark() }
  if source and not record.sources[source] then record.sources[source], record.mark = {}, round:mark() end
  app.copied = record
  copied.follow(round, app)
end

--- The refusal of new data while a router may still serve the stage without its restrictions, or nil.
---@param round Round
---@param app AppState
---@return Answer?
function copied.refusal(round, app)
  local record = releases.held(app) and record_of(app)
  local behind = record and round:behind(record.mark, 'routes', app)[1]
  local text = 'The router of %s has not restricted %s yet. See stellwerk status.'
  return behind and { code = 'busy', error = text:format(behind, app.name), retry = true } or nil
end

--- A release that only repeats the serving one, as that for a secret does after a rollback, opens nothing.
---@param app AppState
---@param spec Release
---@return true?
local function is_opened_by(app, spec)
  ---@type Release?
  local serving = releases.held(app)
  return spec.isPublic and (app.opened or not (serving and serving.isPublic)) or nil
end

--- Call it when the stage has accepted a new release.
---@param app AppState
---@param spec Release
function copied.note_release(app, spec) app.opened = is_opened_by(app, spec) end

--- A doubt if the release would open a stage that has been restricted for its data, or nil.
---@param round Round
---@param app AppState
---@param spec Release
---@return string?
function copied.doubt(round, app, spec)
  local record = releases.held(app) and record_of(app)
  if not record or record.access == 'public' then return nil end
  local text = '%s has copied data, and "login: off" shows it to everybody.'
  return select(2, decide(round, is_opened_by(app, spec), record, spec, spec.router or {})) == 'public' and text:format(app.name) or nil
end

--- For the actions that put files into a volume. These may be the ones that were removed with the stage.
---@param handler fun(round: Round, app: AppState, button: any): Answer
---@return fun(round: Round, app: AppState, button: any): Answer
function copied.guarding(handler)
  return function(round, app, button)
    if app.copied and app.copied.dormant and not app.removing then app.copied.dormant, app.copied.mark = nil, round:mark() end
    return copied.refusal(round, app) or handler(round, app, button)
  end
end

--- The action `copy-data`.
---@param round Round
---@param app AppState
---@param button CopiedButton
---@param sender Sender
---@return Answer
function copied.announce(round, app, button, sender)
  local from = button.from
  if not domains.production_of(app.name) then return { code = 'invalid', error = app.name .. ' is no stage.' } end
  if app.removing then return { code = 'busy', error = app.name .. ' is being removed. Try again when that is complete.' } end
  -- The record shows the restrictions of the source.
  if from ~= nil and not (type(from) == 'string' and #from <= 32 and from ~= app.name and domains.may_act(sender, from)) then
    return { code = 'forbidden', error = 'from must be another app on which you may act.' }
  end
  copied.add(round, app, from)
  return {}
end

--- The action `stage-password`.
---@param round Round
---@param app AppState
---@param button CopiedButton
---@return Answer
function copied.set_password(round, app, button)
  local record, hash = record_of(app), button.hash
  if type(hash) ~= 'string' or #hash ~= 33 or not hash:find '^{SHA}[%w+/]+=$' then
    return { code = 'invalid', error = 'hash must be {SHA} and a digest in Base64.' }
  end
  if not record or record.access ~= 'closed' and record.password ~= hash then return { code = 'conflict', error = app.name .. ' needs no password.' } end
  record.password = hash
  copied.follow(round, app)
  return {}
end

return copied
