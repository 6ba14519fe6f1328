# with base
stacks:
  refused:
    files: [files/refused.compose.yml]  # ! RB1302 unsupported options: mem_limit
  loose:  # ! RB1305 WHO has no value
    files: [files/loose.compose.yml]  # ! RB1304 a swarm ignores privileged
    secrets: { db: env:DB }  # ! RB1303 have no secret 'db'
  open:
    files: [files/open.compose.yml]  # ! RB1306 would publish 127.0.0.1:5432:5432 on every address
