--- Gives hosts their addresses in the WireGuard tunnel, and switches running hosts to it in steps that break no connection.
local constants = require 'stellwerk/apps/constants'
local func = require 'stellwerk/func'
local tunnels = {}

--- The addresses of 10.83.0.0/20, without the first and the last.
local address_count = constants.tunnel_addresses

--- What a host keeps of its tunnel from the last schedule.
---@param host Host Of this round.
---@param known HostState? Its entry in the last schedule.
---@return TunnelState?
function tunnels.carry(host, known)
  local before = known and known.tunnel
  if not host.facts then return before end
  local reported = host.facts.tunnel
  if not reported then return nil end
  -- No connection leads to a new host yet, so it never needs clear text.
  if not known or known.id ~= host.id then return { stage = 'only', key = reported.key } end
  local tunnel = before or { stage = 'trying' }
  tunnel.key = reported.key or tunnel.key
  return tunnel
end

--- The search starts at a number that follows from the host, so that two partitions rarely give one address to two hosts.
---@param id string
---@param taken table<string, true>
---@return string?
local function free_address(id, taken)
  local start = 0
  for _, byte in ipairs { id:byte(1, -1) } do start = (start * 257 + byte) % address_count end
  for step = 0, address_count - 1 do
    local number = (start + step) % address_count + 1
    local address = ('10.83.%d.%d'):format(number >> 8, number & 255)
    if not taken[address] then return address end
  end
  return nil
end

---@param hosts table<string, HostState>
local function assign_addresses(hosts)
  local taken, missing = {}, {}
  for _, name in ipairs(func.keys(hosts)) do
    local tunnel = hosts[name].tunnel
    if tunnel and tunnel.address and not taken[tunnel.address] then taken[tunnel.address] = true elseif tunnel then missing[#missing + 1] = name end
  end
  for _, name in ipairs(missing) do
    local address = free_address(hosts[name].id or name, taken)
    if address then hosts[name].tunnel.address, taken[address] = address, true else hosts[name].tunnel = nil end
  end
end

---@param round Round
function tunnels.step(round)
  local hosts = round.state.hosts
  assign_addresses(hosts)
  for name, host in pairs(hosts) do
    local tunnel, facts = host.tunnel, round:host(name).facts
    if tunnel and tunnel.stage == 'trying' and facts and facts.tunnel.ready == tunnel.address then
      tunnel.stage, tunnel.mark = 'carrying', round:mark()
    elseif tunnel and tunnel.stage == 'carrying' and not round:behind(tunnel.mark, 'doors')[1] then
      tunnel.stage, tunnel.mark = 'only', nil
    end
  end
end

return tunnels
