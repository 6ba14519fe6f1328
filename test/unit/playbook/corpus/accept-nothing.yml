# with base
accept:
  - { code: RB0312, reason: we know better }  # ! RB0210 delete
