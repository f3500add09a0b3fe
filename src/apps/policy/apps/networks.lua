--- Compares the addresses and networks of the key `allow`. They are in the form of `networkOf` in src/apps/router.
local func = require 'stellwerk/func'
local networks = {}

---@param text string
---@param pattern string
---@param base integer
---@param width integer
---@return string
local function bits_of(text, pattern, base, width)
  local bits = {}
  for part in text:gmatch(pattern) do
    for shift = width - 1, 0, -1 do bits[#bits + 1] = (tonumber(part, base) or 0) >> shift & 1 end
  end
  return table.concat(bits)
end

--- The family and the leading bits, so that a network is a prefix of all that it contains.
---@param network string
---@return string
local function prefix_of(network)
  local address, length = network:match '^([^/]*)/?(%d*)'
  local count = math.tointeger(tonumber(length)) or 128
  if not address:find ':' then return '4' .. bits_of(address, '%d+', 10, 8):sub(1, count) end
  local head, tail = address:match '^(.-)::(.*)$'
  head, tail = bits_of(head or address, '%x+', 16, 16), bits_of(tail or '', '%x+', 16, 16)
  return '6' .. (head .. ('0'):rep(128 - #head - #tail) .. tail):sub(1, count)
end

--- The entries of each list that lie within an entry of the other one.
---@param a string[]
---@param b string[]
---@param prefix fun(entry: string): string An entry lies within those whose result begins its own.
---@return string[]
function networks.overlap(a, b, prefix)
  local found = {}
  for _, lists in ipairs { { a, b }, { b, a } } do
    local outer = func.map(lists[2], prefix)
    for _, entry in ipairs(lists[1]) do
      local own = prefix(entry)
      for _, other in ipairs(outer) do found[entry] = found[entry] or own:sub(1, #other) == other or nil end
    end
  end
  return func.keys(found)
end

--- The addresses that both lists admit.
---@param a string[]
---@param b string[]
---@return string[]
function networks.common(a, b)
  local found = networks.overlap(a, b, prefix_of)
  -- No client has this address.
  return found[1] and found or { '0.0.0.0' }
end

return networks
