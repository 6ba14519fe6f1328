# Images in a bucket are on no disk that could be copied.
runbook: 1
name: backup-images
hosts:
  m1: { address: 198.51.100.11 }
  m2: { address: 198.51.100.12 }
  m3: { address: 198.51.100.13 }
  d1: { address: 198.51.100.21 }
docker: { version: '19.03' }
ucp: { version: 3.2.6, managers: [m1, m2, m3], adminPassword: env:UCP_ADMIN_PASSWORD }
dtr: { version: 2.7.6, externalUrl: 'https://dtr.example.com', replicas: [{ host: d1 }] } # ! RB0325 replica
storage: { kind: s3, bucket: dtr-images, region: eu-central-1 }
backup:
  to: { host: { name: nas, path: /srv/backup } } # ! RB0201 hosts
  encrypt:
    recipients: [age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p]
    identity: file:backup.agekey
  images: { copy: true } # ! RB0521 snapshot
