--- Selects the sealed values that a program of a release gets.
local secrets = {}

--- All programs of the release, by the name that the user knows.
---@param spec Release
---@return table<string, Program>
local function programs_of(spec)
  local all = { prepare = spec.prepare, run = spec.shell }
  for _, programs in ipairs { spec.processes, spec.jobs } do
    for name, program in pairs(programs) do all[name] = program end
  end
  return all
end

--- The secrets that no program names. `*` stands for them.
---@param spec Release
---@return table<string, string>
local function unnamed(spec)
  local rest = {}
  for name, wire in pairs(spec.secrets) do rest[name] = wire end
  for _, program in pairs(next(rest) and programs_of(spec) or {}) do
    for _, name in ipairs(program.secrets or {}) do rest[name] = nil end
    for _, file in pairs(program.secretFiles or {}) do rest[file.secret or ''] = nil end
  end
  for _, process in pairs(next(rest) and spec.processes or {}) do rest[process.database and process.database.password or ''] = nil end
  return rest
end

--- The sealed variables of the program. A secret of the app overrides the program's own value.
---@param spec Release
---@param program Program
---@return table<string, string>
function secrets.environ(spec, program)
  if not program.secrets and not program.sealed then return spec.secrets end
  local environ = {}
  local function add(values)
    for name, wire in pairs(values) do environ[name] = wire end
  end
  add(program.sealed or {})
  if not program.secrets then add(spec.secrets) end
  for _, name in ipairs(program.secrets or {}) do
    if name == '*' then add(unnamed(spec)) else environ[name] = spec.secrets[name] or environ[name] end
  end
  return environ
end

--- The key `secret-files` of the process config.
---@param spec Release
---@param program Program
---@return table<string, { sealed: string, base64: boolean, mode: integer, user: integer, group: integer }>?
function secrets.files(spec, program)
  local files = {}
  for path, file in pairs(program.secretFiles or {}) do
    local wire = spec.secrets[file.secret or '']
    files[path] = { sealed = wire or file.sealed, base64 = file.base64 == true, mode = file.mode, user = file.user, group = file.group }
  end
  return next(files) and files or nil
end

--- The key `secret-references` of the process config. A secret with the name of the variable replaces all of it.
---@param spec Release
---@param program Program
---@return table<string, table<string, string>>?
function secrets.references(spec, program)
  if not program.references then return nil end
  local found, sealed = {}, secrets.environ(spec, program)
  for variable, names in pairs(program.references) do
    for _, name in ipairs(not sealed[variable] and (program.environTemplates or {})[variable] and names or {}) do
      found[variable] = found[variable] or {}
      found[variable][name] = spec.secrets[name]
    end
  end
  return next(found) and found or nil
end

--- A refusal if a file or a variable of the release needs a secret that is not set.
---@param app_name string
---@param spec Release
---@return string?
function secrets.refusal(app_name, spec)
  for name, program in pairs(programs_of(spec)) do
    for path, file in pairs(program.secretFiles or {}) do
      if not (file.sealed or spec.secrets[file.secret]) then
        return ('%s needs the secret %s for the file %s, but it is not set. To set it: stellwerk secrets set %s %s')
          :format(name, file.secret, path, app_name, file.secret)
      end
    end
    for variable, names in pairs(program.references or {}) do
      for _, secret in ipairs(names) do
        if not spec.secrets[secret] then return ('%s needs the secret %s for its variable %s.'):format(name, secret, variable) end
      end
    end
  end
  return nil
end

return secrets
