--- Times in the notation of crontab(5): in UTC, or in a time zone if the text begins with `CRON_TZ=NAME`.
local cron = {}

--- The key in `state` of a schedule that asks for `input.timezones`.
cron.key = 'stellwerk/cron'

local minute_ms, day_minutes = 60000, 1440
--- A start that is later than this is dropped.
local catch_up_ms = 3600000
cron.catch_up_ms = catch_up_ms
--- The longest time without a 29 February.
local most_days = 8 * 366

local shorthands = {
  ['@hourly'] = '0 * * * *',
  ['@daily'] = '0 0 * * *',
  ['@weekly'] = '0 0 * * 0',
  ['@monthly'] = '0 0 1 * *',
  ['@yearly'] = '0 0 1 1 *',
}
local fields = {
  { low = 0, high = 59 },
  { low = 0, high = 23 },
  { low = 1, high = 31 },
  { low = 1, high = 12, names = 'jan feb mar apr may jun jul aug sep oct nov dec' },
  { low = 0, high = 7, names = 'sun mon tue wed thu fri sat' },
}

local function value_of(word, field)
  local at = field.names and #word == 3 and field.names:find(word, 1, true)
  local value = at and field.low + at // 4 or tonumber(word:match '^%d+$' or '')
  return value and value >= field.low and value <= field.high and value or nil
end

local function set_of(text, field)
  local set = { any = text:sub(1, 1) == '*' }
  for item in (text .. ','):gmatch '([^,]*),' do
    local range, step = item:match '^(.*)/0*([1-9]%d?%d?)$'
    range = range or item
    local from, to = field.low, field.high
    if range ~= '*' then
      local first, last = range:match '^(%w+)-(%w+)$'
      from = value_of(first or range, field)
      if last then to = value_of(last, field) elseif not step then to = from end
    end
    if not from or not to or from > to then return nil end
    for value = from, to, tonumber(step or 1) do set[value] = true end
  end
  return set
end

local function parse(text)
  local sets = {}
  for word in (shorthands[text] or text:lower()):gmatch '%S+' do
    local set = #sets < #fields and set_of(word, fields[#sets + 1])
    if not set then return nil end
    sets[#sets + 1] = set
  end
  return #sets == #fields and sets or nil
end

local month_days = { 31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31 }
local function length_of(year, month)
  local is_leap = year % 4 == 0 and (year % 100 ~= 0 or year % 400 == 0)
  return month == 2 and is_leap and 29 or month_days[month]
end

--- The first matching time after `after`, on a clock that is never changed.
local function next_match(sets, after)
  local minutes, hours, dates, months, weekdays = table.unpack(sets)
  weekdays[0] = weekdays[0] or weekdays[7]
  local first = after // minute_ms + 1
  local year, month, month_start = 1970, 1, 0
  for day = first // day_minutes, first // day_minutes + most_days do
    while day - month_start >= length_of(year, month) do
      month_start, year, month = month_start + length_of(year, month), year + month // 12, month % 12 + 1
    end
    -- 1 January 1970 was a Thursday.
    local by_date, by_weekday = dates[day - month_start + 1], weekdays[(day + 4) % 7]
    -- If both fields are restricted, one match is enough.
    local matches = by_date and by_weekday or not dates.any and not weekdays.any and (by_date or by_weekday)
    if matches and months[month] then
      for minute = math.max(0, first - day * day_minutes), day_minutes - 1 do
        if hours[minute // 60] and minutes[minute % 60] then return (day * day_minutes + minute) * minute_ms end
      end
    end
  end
  return nil
end

--- Whether the times are a rhythm, which continues through a change of the clock. Other times occur once per day.
local function is_rhythm(sets)
  for hour = 0, 23 do
    if not sets[2][hour] then return sets[1].any end
  end
  return true
end

--- `periods` is a list of `{ from, offset }` in milliseconds, oldest first.
local function next_in_zone(sets, after, periods)
  local is_fixed = not is_rhythm(sets)
  for index, period in ipairs(periods) do
    local ends = periods[index + 1] and periods[index + 1].from or math.huge
    if after < ends then
      local earlier = periods[index - 1]
      local clock = (earlier and math.max(after, period.from - 1) or after) + period.offset
      if is_fixed and earlier then
        -- The search continues where the former clock has stopped. That includes skipped times and omits repeated ones.
        local stopped = period.from - 1 + earlier.offset
        clock = after < period.from and stopped or math.max(clock, stopped)
      end
      local match = next_match(sets, clock)
      if not match then return nil end
      local time = earlier and math.max(period.from, match - period.offset) or match - period.offset
      if time < ends then return time end
    end
  end
  return nil
end

local function offset_at(periods, time)
  local offset
  for _, period in ipairs(periods) do
    if not offset or period.from <= time then offset = period.offset end
  end
  return offset
end

--- Returns the name of the time zone or nil, and the times.
function cron.split(at)
  local zone, times = at:match '^CRON_TZ=([%w_/+-]+) (.*)$'
  return zone, times or at
end

function cron.is_valid(at)
  local sets = parse((select(2, cron.split(at))))
  return sets ~= nil and next_match(sets, 0) ~= nil
end

--- The first matching time after `after`. Nil if `at` is invalid or never matches, or if `timezones` lacks its zone.
function cron.next(at, after, timezones)
  local zone, times = cron.split(at)
  local sets = parse(times)
  if not sets then return nil end
  if not zone then return next_match(sets, after) end
  return next_in_zone(sets, after, (timezones or {})[zone] or {})
end

--- Returns the new timer `{ at, next }` and whether a start is due. It stays due for an hour. After a start, call
-- this function with `timer` nil, so that several missed starts cause only one.
function cron.step(timer, at, now, timezones)
  local periods = (timezones or {})[cron.split(at) or '']
  local function timer_after(time)
    local start = cron.next(at, time, timezones)
    return { at = at, next = start, offset = start and periods and offset_at(periods, start) }
  end
  if not timer or timer.at ~= at then return timer_after(now), false end
  -- The offsets have arrived, or the rules of the zone have changed.
  local is_stale = periods and periods[1] and (not timer.next or timer.next > now and timer.offset ~= offset_at(periods, timer.next))
  if is_stale then timer = timer_after(now) end
  if timer.next and timer.next <= now - catch_up_ms then timer = timer_after(now - catch_up_ms) end
  return timer, timer.next ~= nil and timer.next <= now
end

return cron
