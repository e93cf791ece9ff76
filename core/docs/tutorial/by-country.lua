-- Sends German users to partition 0 and French users to partition 1.
---@type tidemark.Partition
return function(_, _, _, record)
  local country = record:json("address.country")
  if country == "DE" then return 0 end
  if country == "FR" then return 1 end
  return nil -- keeps the partition that the client chose
end
