# with base
storage:
  kind: s3
  bucket: images
  region: eu-central-1
  accessKey: env:S3_ACCESS_KEY  # ! RB0505 add 'secretKey'
