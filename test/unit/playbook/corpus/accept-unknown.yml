# with base
accept:
  - { code: RB9999, reason: we know better }  # ! RB0209 no rule
  - { code: RB0501, reason: we know better }  # ! RB0209 cannot be accepted
