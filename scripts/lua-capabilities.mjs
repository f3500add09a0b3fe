// Writes the table of src/base/host-capabilities.ts as a module of the scheduler.

/**
 * @param {Readonly<Record<string, { readonly level: number }>>} capabilities
 * @param {number} usualLevel Of a host that reports none.
 * @returns {string}
 */
export function luaCapabilities(capabilities, usualLevel) {
  const all = Object.entries(capabilities);
  return `--- What a host can do. Generated from src/base/host-capabilities.ts by npm run generate; do not edit.
local capabilities = {}

---@alias Capability
${all.map(([name]) => `---| '${name}'`).join('\n')}

local levels = {
${all.map(([name, { level }]) => `  ['${name}'] = ${level},`).join('\n')}
}

---@param host { level: number? }? Its facts, or its entry in the state.
---@param capability Capability
---@return boolean
function capabilities.has(host, capability) return (host and host.level or ${usualLevel}) >= levels[capability] end

---@param hosts table<string, HostState>
---@param capability Capability
---@return boolean
function capabilities.have_all(hosts, capability)
  for _, host in pairs(hosts) do
    if not capabilities.has(host, capability) then return false end
  end
  return true
end

---@param hosts table<string, HostState>
---@param capability Capability One of version 0.4.0.
---@return Answer?
function capabilities.refusal(hosts, capability)
  return not capabilities.have_all(hosts, capability) and { error = 'This needs version 0.4.0 on all hosts. Upgrade them first.' } or nil
end

return capabilities
`;
}
