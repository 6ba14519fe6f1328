runbook: 1
name: broken
hosts:
  m1: { address: 198.51.100.11 }
vars:
  version: 1.10  # ! RB0114 quote it ('1.10')
  account: 12345678901234567890  # ! RB0114 12345678901234567000
  commit: 0e12345  # ! RB0114 quote it ('0e12345')
  build: 1234e5  # ! RB0114 123400000
  ratio: 0.25
  offset: -3
docker:
  version: '19.03'
