# with base
hostsFrom: { file: ../../../support/fixtures/hostsFrom/token.json, outputs: [a] }  # ! RB0135 addresses are shown in plans
