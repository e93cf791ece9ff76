-- schema_formats: the values of the keyword `format` that are checked.

---@class schema.Format
---@field pattern string a regular expression for the whole text
---@field without_zone string? the same for a text that lacks only its time zone

local DAY = [[((0[1-9]|1[0-2])-(0[1-9]|1\d|2[0-8])|(0[13-9]|1[0-2])-(29|30)]]
  .. [[|(0[13578]|1[02])-31)]]
local FOURTH = "(0[48]|[2468][048]|[13579][26])" -- 04, 08, ... 96
local LEAP_YEAR = [[(\d\d]] .. FOURTH .. "|(00|" .. FOURTH .. ")00)"
local DATE = [[(\d{4}-]] .. DAY .. "|" .. LEAP_YEAR .. "-02-29)"
local HOUR = [[([01]\d|2[0-3]):[0-5]\d]]
local TIME = HOUR .. [[:([0-5]\d|60)(\.\d+)?]]
local ZONE = "([Zz]|[+-]" .. HOUR .. ")"
local BYTE = [[(25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)]]

---@type table<string, schema.Format>
return {
  date = { pattern = DATE },
  time = { pattern = TIME .. ZONE, without_zone = TIME },
  ["date-time"] = { pattern = DATE .. "[Tt]" .. TIME .. ZONE,
    without_zone = DATE .. "[Tt]" .. TIME },
  email = { pattern = [[[^@\s]+@[^@\s]+]] },
  uri = { pattern = [[[A-Za-z][A-Za-z\d+.-]*:\S*]] },
  ipv4 = { pattern = BYTE .. [[(\.]] .. BYTE .. "){3}" },
  uuid = { pattern = [[[\da-fA-F]{8}-([\da-fA-F]{4}-){3}[\da-fA-F]{12}]] },
}
