# with base
storage:
  kind: s3
  bucket: images
  region: eu-central-1
  skipVerify: true  # ! RB0509 certificate
