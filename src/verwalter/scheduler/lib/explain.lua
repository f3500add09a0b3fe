--- Collects placement reasons for the schedule's `explain`.
local json = require 'stellwerk/json'
local explain = {}

local methods = {}
methods.__index = methods

--- A collector of reasons.
function explain.new() return setmetatable({ roles = {} }, methods) end

local function entry(self, role, node)
  local nodes = self.roles[role]
  if not nodes then
    nodes = {}
    self.roles[role] = nodes
  end
  local found = nodes[node]
  if not found then
    found = { placed = false, reasons = {}, scores = nil }
    nodes[node] = found
  end
  return found
end

local function add(found, reason, scores)
  if reason then found.reasons[#found.reasons + 1] = reason end
  if scores then
    found.scores = found.scores or {}
    for name, score in pairs(scores) do found.scores[name] = score end
  end
end

--- Records why `role` is on `node`. `scores` maps names to the numbers behind the decision.
function methods:placed(role, node, reason, scores)
  local found = entry(self, role, node)
  found.placed = true
  add(found, reason, scores)
end

--- Records why `role` is not on `node`. If the role is placed there, this only adds a remark.
function methods:refused(role, node, reason, scores) add(entry(self, role, node), reason, scores) end

local function joined(found) return table.concat(found.reasons, '\0') end

--- Builds `explain`. If more than `limit` nodes (200) lack a role, those with equal reasons share one entry, named
-- after the first node and their count. This keeps the schedule small, since every node gets it.
function methods:result(limit)
  limit = limit or 200
  local out = json.object {}
  for role, nodes in pairs(self.roles) do
    local refused = 0
    for _, found in pairs(nodes) do if not found.placed then refused = refused + 1 end end
    local of_role, groups = json.object {}, {}
    for node, found in pairs(nodes) do
      local item = { placed = found.placed, reasons = json.array(found.reasons), scores = found.scores }
      if found.placed or refused <= limit then
        of_role[node] = item
      else
        local key = joined(found)
        local group = groups[key]
        if group then group.count = group.count + 1
        else groups[key] = { name = node, count = 1, item = item } end
      end
    end
    for _, group in pairs(groups) do
      group.item.scores = nil
      local name = group.count == 1 and group.name or group.name .. ' and ' .. (group.count - 1) .. ' more'
      of_role[name] = group.item
    end
    out[role] = of_role
  end
  return out
end

return explain
