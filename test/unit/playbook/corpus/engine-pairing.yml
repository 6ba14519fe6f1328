# with base
docker:
  version: '18.09'  # ! RB0401 use 19.03
