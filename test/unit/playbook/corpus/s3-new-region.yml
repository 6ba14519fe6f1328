# with base
storage:
  kind: s3
  bucket: images
  region: eu-south-2  # ! RB1017 endpoint
