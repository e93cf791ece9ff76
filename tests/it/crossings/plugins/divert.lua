-- Makes each record a dead letter, unless a replay sends it.
return {
  api = 1,
  null_values = true,
  on_produce = function(_, ctx)
    if not ctx.client_id:find "^tidemark%-replay" then
      return tm.reject("not replayed")
    end
  end,
}
