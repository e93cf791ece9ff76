-- setup: tm.setup, or a plain call on older brokers, which do not have it.
local has_setup, setup = pcall(function() return tm.setup end)

return has_setup and setup or function(work, ...) return work(...) end
