# yaml-language-server: $schema=../schemas/playbook.schema.json
# An application whose data is in the backup: a PostgreSQL that is dumped, and a folder of uploads that is copied.
runbook: 1
name: volumes

hosts:
  m1: { address: 198.51.100.11 }
  w1: { address: 198.51.100.31 }
  w2: { address: 198.51.100.32 }

docker:
  version: '20.10'
  install:
    manager: apt
    packages: [docker.io]

swarm:
  managers: [m1]
  workers: [w1, w2]

backup:
  to: { directory: backups }

stacks:
  shop:
    files: [files/orders/compose.yml]
    secrets:
      db_password: env:SHOP_DB_PASSWORD
    volumes:
      orders:
        dump: pg_dump -U shop shop
        load: psql -U shop -q -v ON_ERROR_STOP=1 shop
        count: psql -U shop -Atc 'select count(*) from orders' shop
      uploads: { copy: true }
