# with base
hostsFrom: { file: ../../../support/fixtures/hostsFrom/tofu.json, outputs: [wrokers] }  # ! RB0133 did you mean 'workers'?
