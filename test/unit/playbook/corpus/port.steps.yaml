vars: { port: 80 }
steps:
  - { name: Answers, waitFor: { port: '${{ vars.port }}' } }
