-- A fix that repairs nothing, so a replay puts each letter back.
return {
  api = 1,
  null_values = true,
  on_produce = function() return tm.reject("not repaired") end,
}
