-- Looks up the record's key in the topic that its value names. Emits the order
-- as JSON, with the length of its note in place of the note.
return {
  api = 2,
  on_record = function(record)
    local bytes = tm.lookup(record.value, record.key)
    if not bytes then return tm.emit { value = tm.NULL } end
    local order, why = tm.schema.decode(bytes)
    if order then order.note = #order.note end
    tm.emit { value = order or { unreadable = why } }
  end,
}
