--- Times in the notation of crontab(5), in UTC.
local cron = {}

local minute_ms, day_minutes = 60000, 1440
--- A start that is later than this is dropped.
local catch_up_ms = 3600000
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

--- The first matching time after `after`. Nil if `at` is invalid or never matches.
function cron.next(at, after)
  local sets = parse(at)
  if not sets then return nil end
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

--- Returns the new timer `{ at, next }` and whether a start is due. It stays due for an hour. After a start, call
-- this function with `timer` nil, so that several missed starts cause only one.
function cron.step(timer, at, now)
  if not timer or timer.at ~= at then return { at = at, next = cron.next(at, now) }, false end
  if timer.next and timer.next <= now - catch_up_ms then timer = { at = at, next = cron.next(at, now - catch_up_ms) } end
  return timer, timer.next ~= nil and timer.next <= now
end

return cron
