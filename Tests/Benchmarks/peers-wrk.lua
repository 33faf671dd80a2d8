-- A script for wrk that reads or writes keys at random. Its arguments are the method, and a file with one line for each key: its value.
local requests = {}

function init(arguments)
  local method = arguments[1]
  for value in io.lines(arguments[2]) do
    local headers, body = {}, nil
    if method == "PUT" then
      headers["Content-Type"] = "application/json"
      body = '{"value":' .. value .. '}'
    end
    table.insert(requests, wrk.format(method, "/kv/http:" .. #requests, headers, body))
  end
end

function request()
  return requests[math.random(#requests)]
end
