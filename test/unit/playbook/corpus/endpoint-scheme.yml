# with base
storage:
  kind: s3
  bucket: images
  region: eu
  endpoint: http://s3.example.com  # ! RB0507 write https
