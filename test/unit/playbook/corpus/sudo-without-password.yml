# with base
ssh: { user: ops, sudo: password }  # ! RB0208 sudoPassword: env:NAME
