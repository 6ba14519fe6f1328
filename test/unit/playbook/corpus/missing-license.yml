# with base
ucp:
  version: 3.2.6
  managers: [m1]
  license: files/nowhere.lic  # ! RB0204 relative to the playbook
  adminPassword: env:UCP_ADMIN_PASSWORD
