version: '3.8'

x-on-w1: &on-w1
  deploy: { placement: { constraints: [node.hostname == w1] } }

services:
  postgres:
    <<: *on-w1
    image: postgres:15
    environment: { POSTGRES_USER: shop, POSTGRES_PASSWORD_FILE: /run/secrets/db_password }
    secrets: [db_password]
    configs: [{ source: postgres, target: /docker-entrypoint-initdb.d/01.sql }]
    # The folder of the socket is shared, so a careless copy of the service would reach the live server.
    volumes: ['orders:/var/lib/postgresql/data', 'sockets:/var/run/postgresql', 'exports:/exports']
    ports: [{ target: 5432, published: 5432, mode: host }]
    # As most people write it. It passes on the temporary server.
    healthcheck: { test: [CMD, pg_isready, -U, shop], interval: 2s, start_period: 3m }

  mariadb:
    <<: *on-w1
    image: mariadb:10
    environment:
      MARIADB_ROOT_PASSWORD_FILE: /run/secrets/db_password
      MARIADB_DATABASE: shop
      MARIADB_USER: app
      MARIADB_PASSWORD_FILE: /run/secrets/db_password
      MARIADB_INITDB_SKIP_TZINFO: '1'
    secrets: [db_password]
    configs: [{ source: mariadb, target: /docker-entrypoint-initdb.d/01.sql }]
    volumes: ['stock:/var/lib/mysql']
    ports: [{ target: 3306, published: 3306, mode: host }]
    healthcheck:
      { test: [CMD, healthcheck.sh, --connect, --innodb_initialized], interval: 3s, start_period: 45s }

  redis:
    <<: *on-w1
    image: redis:7
    command: [redis-server, --appendonly, 'yes', --protected-mode, 'no', --requirepass, of-the-lab]
    volumes: ['carts:/data']
    ports: [{ target: 6379, published: 6379, mode: host }]

  notes:
    <<: *on-w1
    image: notes:1
    volumes: ['notes:/data']
    ports: [{ target: 80, published: 8000, mode: host }]

configs:
  postgres: { file: postgres.sql }
  mariadb: { file: mariadb.sql }

secrets:
  db_password: { external: true }

volumes: { orders: {}, sockets: {}, exports: {}, stock: {}, carts: {}, notes: {} }
