# with base
stacks:
  huge:
    files: [files/huge.compose.yml]  # ! RB1323 has 5001 replicas
    keep: { replicas: [api] }  # ! RB1333 no replicated service 'api'
