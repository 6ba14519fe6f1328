# with base
hostsFrom: { file: ../../../support/fixtures/hostsFrom/tofu.json, outputs: [managers] }  # ! RB0246 'm1', which is under 'hosts' too
