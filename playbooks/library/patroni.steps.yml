# PostgreSQL with Patroni on the hosts of one role, without TLS: keep its ports on a private network. Use it with `hosts: ROLE`,
# after etcd.steps.yml. One standby is synchronous, so a failover loses no acknowledged write. `version` is 15 on Debian 12.
# `password` is that of `postgres` and `replicator`; to change it, alter both roles first. A database has `name`, `owner` and
# `password`. `settings` adds parameters of PostgreSQL.
vars: { password: , databases: [], settings: {}, version: 15, role: patroni, etcdRole: etcd, etcdPort: 2379, scope: main }
services:
  patroni:
    packages: [patroni, postgresql-1*]
    needs: one
    withinSeconds: 180
    env:
      PGPASSWORD: ${{ vars.password }}
      PGUSER: postgres
      PGCONNECT_TIMEOUT: '3'
      PATRONICTL_CONFIG_FILE: /etc/patroni/config.yml
      PRIMARY: host=${{ hosts.filter(h, vars.role in h.roles).map(h, h.address).join(",") }} target_session_attrs=read-write
      ETCDCTL_ENDPOINTS: ${{ hosts.filter(h, vars.etcdRole in h.roles).map(h, h.address + ":" + string(vars.etcdPort)).join(",") }}
    healthy: >-
      curl -fs localhost:8008/primary || { curl -fs 'localhost:8008/replica?lag=16MB' &&
      psql -XAtc 'select status from pg_stat_wal_receiver' | grep -q streaming; }
    leader: curl -fs localhost:8008/primary
    # Only a synchronous standby can take over, and one that has just restarted becomes that a little later.
    handOver: for try in $(seq 20); do patronictl switchover --force | grep Successfully && exit; sleep 3; done; exit 1
    identity: >-
      [ ! -e /var/lib/postgresql/patroni/global/pg_control ] ||
      LC_ALL=C /usr/lib/postgresql/${{ vars.version }}/bin/pg_controldata /var/lib/postgresql/patroni | grep 'system identifier'
    members:
      list: curl -fs localhost:8008/cluster | grep -o '"name":[^,}]*' | cut -d '"' -f 4
    whenLost: if members have data and none leads, choose the newest with `patronictl -c /etc/patroni/config.yml failover`
    client:
      read: psql -h ${{ host.address }} -XAtc "select k from canary where k = '$KEY'" runbook
      write: psql "$PRIMARY dbname=runbook" -Xc "insert into canary values ('$KEY')"
    data:
      folder: /var/lib/postgresql/patroni
      live: true
      # Patroni sets up a new cluster only once etcd has forgotten the old one.
      reset: etcdctl del --prefix /service/${{ vars.scope }}/
      dump: pg_dumpall
      # The new cluster has Patroni's two roles already. A dump that is cut off may load without an error.
      load: |
        sed -E '1,/^\\connect/ { /^(CREATE|ALTER) ROLE (postgres|replicator)[ ;]/d }' | psql "$PRIMARY" -qX -v ON_ERROR_STOP=1 || exit
        tail -n 5 "$DUMP" | grep -q 'database cluster dump complete' || { echo 'error: the dump is cut off' >&2; exit 1; }
      trial: |
        install -d -o postgres /run/postgresql
        export PGDATA=/var/lib/postgresql/patroni PATH="/usr/lib/postgresql/${{ vars.version }}/bin:$PATH"
        runuser -u postgres -- initdb --no-sync --auth trust --encoding UTF8 --locale C.UTF-8 >/dev/null || exit
        echo 'host all all all trust' >>"$PGDATA/pg_hba.conf"
        runuser -u postgres -- pg_ctl start -o "-h '*' -F" && psql -Xc 'create role replicator'
      count: |
        psql -XAtc 'select datname from pg_database where not datistemplate' | while read -r database; do
          echo "select format('select count(*) from only %s', relid::regclass) from pg_stat_user_tables \gexec" | PGDATABASE=$database psql -XAt
        done | awk '{ rows += $1 } END { printf "%.0f\n", rows }'
steps:
  - name: PostgreSQL tools
    package: { names: [postgresql-common, etcd-client, curl] }
  - name: No cluster beside Patroni's
    line: { path: /etc/postgresql-common/createcluster.conf, match: '^#? ?create_main_cluster', line: create_main_cluster = false }
  - name: Patroni packages
    package: { names: ["postgresql-${{ vars.version }}", patroni, python3-etcd] }
  - name: Patroni ports
    firewall: { ports: [5432, 8008] }
  - name: Patroni settings
    template:
      source: templates/patroni.yml.liquid
      path: /etc/patroni/config.yml
      owner: postgres
      mode: '0600'
      variables: { stores: "${{ hosts.filter(h, vars.etcdRole in h.roles) }}" }
  - name: Patroni service
    service: { name: patroni, state: restarted }
    onChange: [Patroni settings]
  - name: Patroni databases
    after: services
    atOnce: 1 # the first host does it for all
    steps:
      - name: Database
        forEach: '${{ [{"name": "runbook", "owner": "runbook", "password": vars.password}] + vars.databases }}'
        command:
          env:
            PGPASSWORD: ${{ vars.password }}
            PGHOST: ${{ hosts.filter(h, vars.role in h.roles).map(h, h.address).join(",") }}
            PGTARGETSESSIONATTRS: read-write
            PGCONNECT_TIMEOUT: '3'
            PASSWORD: ${{ item.password }}
          argv: [psql, -qX, -U, postgres, -v, ON_ERROR_STOP=1, -v, "database=${{ item.name }}", -v, "owner=${{ item.owner }}"]
          stdin: |
            \set password `printenv PASSWORD`
            select format('create role %I', :'owner') where not exists (select from pg_roles where rolname = :'owner') \gexec
            select format('create database %I owner %I', :'database', :'owner') where not exists (select from pg_database where datname = :'database') \gexec
            \connect runbook
            create table if not exists canary as select 'runbook-status'::text as k;
            alter role :"owner" login password :'password';
          unless:
            argv: [sh, -c, 'PGPASSWORD=$PASSWORD PGTARGETSESSIONATTRS=any psql -wX -h localhost -U "$2" -c "select 1" "$1"', sh, "${{ item.name }}", "${{ item.owner }}"]
