"""Run the production hooks on a fixture without a cluster: `--local` and `hooks test`.

`fixture` reads the input, `supply` adds `defaults` for the objects that it lacks, `provision`
recreates the server state that its status describes, and `call` runs the hook in an `environment`.
`state` reads what it left on the servers, which `record` saves and `replay` compares.
`settle` repeats a call. `command` takes the input from files, and `server` from HTTP requests.
"""
