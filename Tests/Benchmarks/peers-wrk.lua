-- A script for wrk that reads or writes keys at random. Its arguments are the method and the number of keys.
local requests = {}

function init(arguments)
  local method, headers, body = arguments[1], {}, nil
  if method == "PUT" then
    headers["Content-Type"] = "application/json"
    body = '{"value":"' .. string.rep("v", 98) .. '"}'
  end
  for key = 1, tonumber(arguments[2]) do
    requests[key] = wrk.format(method, "/kv/http:" .. (key - 1), headers, body)
  end
end

function request()
  return requests[math.random(#requests)]
end
