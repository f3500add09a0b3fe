-- The included scheduler. It runs if there is no scheduler/v1/main.lua.
local apps = require 'stellwerk/apps'
local toolbox = require 'stellwerk/toolbox'

local function scheduler(input)
  -- Keep the roles of a previous scheduler, so that a missing file stops nothing.
  local own, others = apps.schedule(input), apps.others(input)
  return others and toolbox.merge { own, others } or own
end

return { scheduler = scheduler, strict = true }
