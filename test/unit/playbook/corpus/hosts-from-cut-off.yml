# with base
hostsFrom: { file: files/cut-off.txt, outputs: [workers] }  # ! RB0132 is cut off
