--- Chooses the host for one more instance, or gives the reason of each host that cannot take it.
local place = {}

--- How long the best host may take to get a new image. Otherwise the first host with it would get all instances.
local image_wait_ms = 20000

function place.size(bytes)
  return bytes >= 1 << 30 and ('%.1f GiB'):format(bytes / (1 << 30)) or ('%.0f MiB'):format(math.max(0, bytes) / (1 << 20))
end

--- Reserves room for `count` instances. A negative count frees it.
function place.reserve(host, program, count)
  host.free_memory, host.free_cpu = host.free_memory - count * program.memory, host.free_cpu - count * program.cpu
end

--- The host that has the volumes of the program, and the name of one of them.
function place.home(app, program)
  for _, volume in ipairs(program.volumes or {}) do
    if app.volumes[volume] then return app.volumes[volume], volume end
  end
  return nil
end

--- The name of a volume of the program that waits for the operator, or nil.
function place.lost_volume(app, program)
  for _, volume in ipairs(program.volumes or {}) do
    if (app.identities[volume] or {}).lost then return volume end
  end
  return nil
end

--- Why the host cannot take an instance, or nil.
function place.obstacle(app, program, host)
  if not host.alive then return 'lost' end
  if not host.has_reported then return 'has not reported to the leader' end
  if not host.facts then return 'not set up for apps: run stellwerk setup there' end
  for _, volume in ipairs(program.volumes or {}) do
    local home = app.volumes[volume]
    if home and home ~= host.name then return ('the volume "%s" is on %s'):format(volume, home) end
    local renamed = not home and (app.renamed or {})[volume]
    if renamed and app.volumes[renamed] then return ('the volume "%s" is now called "%s": deploy with that name'):format(volume, renamed) end
  end
  local lost = place.lost_volume(app, program)
  if lost then return ('the volume "%s" is lost: restore it, or see stellwerk move --help'):format(lost) end
  local found = { host.facts.problem }
  if host.stopped or host.drained and not place.home(app, program) then
    found[#found + 1] = host.drained == '' and 'drained' or 'drained: ' .. host.drained
  end
  local needed, own = program.architecture, host.facts.architecture
  if needed and own and needed ~= own and needed ~= host.facts.emulated then
    found[#found + 1] = ('its processor is %s, but the program is built for %s'):format(own, needed)
  end
  if program.imageMode and (host.facts.strict or not host.facts.level) then
    found[#found + 1] = 'does not allow the image mode: run stellwerk setup --image-mode there'
  end
  for label, value in pairs(program.labels) do
    if host.labels[label] ~= value then found[#found + 1] = ('label %s is %s, not %s'):format(label, host.labels[label] or 'unset', value) end
  end
  if host.free_memory < program.memory then found[#found + 1] = place.size(host.free_memory) .. ' free of ' .. place.size(host.memory) end
  -- Sums of tenths are not exact.
  if program.cpu > 0 and host.free_cpu + 1e-6 < program.cpu then
    found[#found + 1] = ('%.2f of %g cores free'):format(math.max(0, host.free_cpu), host.cpu)
  end
  found[#found + 1] = host.facts.refused_images[app.name .. '/' .. program.image]
  return found[1] and table.concat(found, '; ')
end

local function is_less(a, b)
  for index, value in ipairs(a) do
    if value ~= b[index] then return value < b[index] end
  end
  return false
end

--- Returns the host and the reason for it. Otherwise returns nil, the reasons by host, and whether a host lacks only
-- the image. `siblings` is a list of `{ host }` to keep away from, by zone first.
function place.choose(round, app, program, siblings, ignores_images)
  local by_host, by_zone, reasons = {}, {}, {}
  for _, sibling in ipairs(siblings) do
    local zone = round:host(sibling.host).labels.zone or ''
    by_host[sibling.host], by_zone[zone] = (by_host[sibling.host] or 0) + 1, (by_zone[zone] or 0) + 1
  end
  local function is_patient() return app.updates[1] and not round:reached(app.updates[1].since + image_wait_ms) end
  local best, best_score, lacks_image
  for _, host in ipairs(round.host_list) do
    reasons[host.name] = place.obstacle(app, program, host)
    if not reasons[host.name] then
      local has_image = ignores_images or round:has_image(host, app, program.image)
      if not has_image then reasons[host.name], lacks_image = 'the image has not arrived', true end
      local score = { by_zone[host.labels.zone or ''] or 0, by_host[host.name] or 0, has_image and 0 or 1, -host.free_memory / host.memory }
      if (has_image or is_patient()) and (not best or is_less(score, best_score)) then best, best_score = host, score end
    end
  end
  if not best or reasons[best.name] then return nil, reasons, lacks_image end
  local home, volume = place.home(app, program)
  if home then return best, ('it has the volume "%s"'):format(volume) end
  return best, ('fewest instances (%d), %s free'):format(best_score[2], place.size(best.free_memory))
end

--- Whether the program would fit on the host after an instance of `old` has ended there.
function place.fits_instead(app, program, host, old)
  place.reserve(host, old, -1)
  local fits = not place.obstacle(app, program, host)
  place.reserve(host, old, 1)
  return fits
end

function place.text(program, reasons)
  local cores = program.cpu > 0 and (', %g cores'):format(program.cpu) or ''
  local lines = { ('No host can take an instance (%s%s):'):format(place.size(program.memory), cores) }
  for host, reason in pairs(reasons) do lines[#lines + 1] = ('  %s   %s'):format(host, reason) end
  return table.concat(lines, '\n')
end

return place
