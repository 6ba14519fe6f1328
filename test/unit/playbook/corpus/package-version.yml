# with base
docker:
  version: '19.03'
  install:
    manager: apt
    packages: ['docker-ee=5:18.09.1~3-0~ubuntu-bionic']  # ! RB0406 the same version
