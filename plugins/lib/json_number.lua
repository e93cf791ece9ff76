-- json_number: exact comparisons of the numbers of decoded JSON.
--
-- A float counts as the shortest decimal that gives it, so 19.99 is a multiple
-- of 0.01. An integer beyond 64 bits is decoded as a float and loses digits.
-- restore() replaces each such float by a *placeholder*: a huge float of the
-- same sign, which is the key of its digits. That is slow, so a caller first
-- tries without it, and then reads `needs_digits`.
local HUGE, abs, math_type = 2.0 ^ 63, math.abs, math.type
-- needs_digits: a result since forget() depended on a huge number.
local number = { needs_digits = false }

local kept, kept_count = {}, 0 -- the texts of placeholders that never expire
local texts, count = kept, 0

---@param value number
---@return boolean # whether it may stand for an integer beyond 64 bits
local function is_huge(value)
  return value >= HUGE or value <= -HUGE
end
number.is_huge = is_huge

---@param value number
---@return string
local function shortest(value)
  if math_type(value) == "integer" then return ("%d"):format(value) end
  local text = ("%.15g"):format(value)
  if tonumber(text) ~= value then text = ("%.16g"):format(value) end
  return tonumber(text) == value and text or ("%.17g"):format(value)
end

---@param value number
---@return string # as in JSON, with all digits
function number.text(value)
  if is_huge(value) then number.needs_digits = true end
  return texts[value] or kept[value] or shortest(value)
end

---@param value number finite
---@return string digits without a sign, and without zeros at either end
---@return integer exponent the power of ten of the last digit
local function decimal(value)
  local whole, fraction, exponent =
    number.text(value):match "(%d+)%.?(%d*)e?(.*)"
  local digits = (whole .. fraction):match "^0*(.*)"
  local trimmed = digits:match "^.*[1-9]" or ""
  return trimmed, (math.tointeger(tonumber(exponent)) or 0) - #fraction
    + #digits - #trimmed
end

---@param value number
---@return string # equal for equal numbers: 1.0 equals 1
function number.identity(value)
  if not is_huge(value) or abs(value) == math.huge then
    return ("%q"):format(math.tointeger(value) or value)
  end
  return (value < 0 and "-%se%d" or "%se%d"):format(decimal(value))
end

---@param a number
---@param b number
---@return integer # -1 if a is less than b, 0 if they are equal, or else 1
function number.compare(a, b)
  if not (is_huge(a) and is_huge(b)) or (a < 0) ~= (b < 0)
    or abs(a) == math.huge or abs(b) == math.huge then
    return a < b and -1 or a > b and 1 or 0
  end
  local x, x_exponent = decimal(a)
  local y, y_exponent = decimal(b)
  local longer = #x + x_exponent - #y - y_exponent
  if longer == 0 and x == y then return 0 end
  local is_further = longer > 0 or longer == 0 and x > y
  return is_further == (a > 0) and 1 or -1
end

---@param a string digits
---@param b string as many digits, and not more than a
---@return string # as many digits
local function subtract(a, b)
  local digits, borrow = {}, 0
  for i = #a, 1, -1 do
    local digit = a:byte(i) - b:byte(i) - borrow
    digits[i], borrow = digit % 10, digit < 0 and 1 or 0
  end
  return table.concat(digits)
end

---@param digits string
---@param divisor string digits
---@return boolean
local function is_divisible(digits, divisor)
  if #divisor <= 17 then
    local rest, by = 0, tonumber(divisor)
    for i = 1, #digits do rest = (rest * 10 + digits:byte(i) - 48) % by end
    return rest == 0
  end
  local rest, by = ("0"):rep(#divisor + 1), "0" .. divisor
  for digit in digits:gmatch "." do
    rest = rest:sub(2) .. digit
    while rest >= by do rest = subtract(rest, by) end
  end
  return not rest:find "[1-9]"
end

---@param step number finite, and more than 0
---@return fun(value: number): boolean # whether it is a multiple of the step
function number.multiple_test(step)
  local divisor, exponent = decimal(step)
  local whole = math.tointeger(step)
  -- Floats hold these powers of ten, and numbers of 15 digits, exactly.
  local scale = exponent < 0 and exponent >= -22 and tonumber("1e" .. -exponent)
  local units = tonumber(divisor)
  return function(value)
    if whole and value > -1e15 and value < 1e15 then
      return value % whole == 0
    elseif scale and abs(value * scale) < 1e15 then
      local scaled = (value * scale + 0.5) // 1
      return scaled / scale == value and scaled % units == 0
    elseif value == 0 or abs(value) == math.huge then
      return value == 0
    end
    local digits, power = decimal(value)
    -- Further zeros add only factors 2 and 5 that the divisor does not have.
    local zeros = math.min(power - exponent, 4 * #divisor)
    return zeros >= 0 and is_divisible(digits .. ("0"):rep(zeros), divisor)
  end
end

---@param value any
---@return boolean # whether it is or contains a huge number
function number.has_huge(value)
  if type(value) ~= "table" then
    return type(value) == "number" and is_huge(value)
  end
  for _, inner in next, value do
    if type(inner) ~= "string" and number.has_huge(inner) then return true end
  end
  return false
end

---Replaces the huge floats of a value by placeholders, until forget().
---@param value any changed in place
---@param exact any the same JSON, decoded with `{ big = "string" }`
---@return any value
function number.restore(value, exact)
  if type(value) == "table" then
    for key, inner in next, value do
      value[key] = number.restore(inner, exact[key])
    end
  elseif math_type(value) == "float" and is_huge(value)
    and abs(value) ~= math.huge then
    local text = type(exact) == "string" and exact or shortest(value)
    if texts == kept then texts = {} end
    count = count + 1
    value = (value < 0 and -2 or 2) * (HUGE + count * 2048)
    texts[value] = text
  end
  return value
end

---Keeps the placeholders that exist now for good.
function number.keep()
  for placeholder, text in next, texts do kept[placeholder] = text end
  texts, kept_count = kept, count
end

---Forgets the other placeholders, and that digits were needed.
function number.forget()
  texts, count, number.needs_digits = kept, kept_count, false
end

return number
