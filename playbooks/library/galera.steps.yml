# MariaDB with Galera on the hosts of one role, without TLS: keep its ports on a private network. Use it with `hosts: ROLE`.
# `password` is that of the account `runbook`, with which a client is tried. A database has `name`, `owner` and `password`.
# `settings` adds lines to [mysqld].
vars: { password: , databases: [], settings: {}, role: galera }
services:
  galera:
    unit: mariadb
    packages: [mariadb-server*, galera-4]
    withinSeconds: 180
    env:
      CLIENT_PASSWORD: ${{ vars.password }}
      OWN: information_schema|performance_schema|mysql|sys|lost\+found # the server's own databases
    healthy: mariadb -Nse "show status like 'wsrep_local_state_comment'" | grep -q Synced
    # A crash can blank the id in grastate.dat. With databases beside it, that is "could not tell", and not "no data".
    identity: |
      { mariadb -Nse "show status like 'wsrep_local_state_uuid'"; cat /var/lib/mysql/grastate.dat; } |
        grep -Eo '[0-9a-f-]{36}' | grep -m 1 '[1-9a-f]' || ! ls -d /var/lib/mysql/*/ | grep -qvE "/($OWN)/\$"
    # After a crash only InnoDB knows the position.
    position: |
      sed -n 's/^seqno: *//p' /var/lib/mysql/grastate.dat 2>/dev/null | grep '^[0-9]' && exit
      [ -n "$(ls -d /var/lib/mysql/*/ 2>/dev/null | grep -vE "/($OWN)/\$")" ] ||
        grep -qs '^uuid:.*[1-9a-f]' /var/lib/mysql/grastate.dat || exit 0
      galera_recovery | sed 's/,.*//; s/.*://' | grep '^[0-9]' && exit
      echo 'this member has databases that belong to no cluster. To found one with them, run galera_new_cluster here' >&2
      exit 1
    bootstrap: |
      set -e; cd /var/lib/mysql
      [ -d mysql ] || mariadb-install-db --user=mysql --skip-test-db --wsrep-on=OFF >/dev/null
      [ ! -e grastate.dat ] || sed -i 's/^safe_to_bootstrap:.*/safe_to_bootstrap: 1/' grastate.dat
      rm -f gvwstate.dat
      galera_new_cluster
    members:
      list: mariadb -Nse 'select node_name from mysql.wsrep_cluster_members'
    client:
      read: MYSQL_PWD=$CLIENT_PASSWORD mariadb -h ${{ host.address }} -u runbook -Nse "select k from runbook.canary where k = '$KEY'"
      write: MYSQL_PWD=$CLIENT_PASSWORD mariadb -h ${{ host.address }} -u runbook -e "replace into runbook.canary values ('$KEY')"
    data:
      folder: /var/lib/mysql
      live: true
      dump: >-
        mariadb -Nse 'show databases' | grep -vxE "$OWN" | xargs -d '\n'
        mariadb-dump --single-transaction --skip-add-locks --routines --events --system=users --insert-ignore --databases
      load: mariadb
      count: >-
        mariadb -Nse "select concat('select count(*) from ', sys.quote_identifier(table_schema), '.', sys.quote_identifier(table_name), ';')
        from information_schema.tables where table_type = 'BASE TABLE' and table_schema not regexp '^($OWN)\$'" |
        mariadb -Ns | awk '{ rows += $1 } END { printf "%.0f\n", rows }'
steps:
  # The package starts a server on its own, which has no data yet and listens only locally.
  - name: Galera packages
    package: { names: [mariadb-server, galera-4, rsync] }
  - name: Galera ports
    firewall: { ports: [3306, 4444, 4567, 4568] }
  - name: Galera settings
    template:
      source: templates/galera.cnf.liquid
      path: /etc/mysql/mariadb.conf.d/70-cluster.cnf
      mode: '0644'
      variables: { members: "${{ hosts.filter(h, vars.role in h.roles) }}" }
  - name: Galera service
    service: { name: mariadb, state: restarted }
    onChange: [Galera settings]
  - name: Galera databases
    after: services
    atOnce: 1 # the first host does it for all
    steps:
      - name: Database
        forEach: '${{ [{"name": "runbook", "owner": "runbook", "password": vars.password}] + vars.databases }}'
        command:
          env: { PASSWORD: "${{ item.password }}" }
          argv:
            - sh
            - -c
            - |
              mariadb <<END
              create database if not exists \`$1\`;
              grant all on \`$1\`.* to '$2' identified by '$(printf %s "$PASSWORD" | sed "s/[\\']/&&/g")';
              create table if not exists runbook.canary (k varchar(200) primary key);
              replace into runbook.canary values ('runbook-status');
              END
            - sh
            - ${{ item.name }}
            - ${{ item.owner }}
          unless:
            argv: [sh, -c, 'MYSQL_PWD=$PASSWORD mariadb -u "$2" -e "select 1" "$1"', sh, "${{ item.name }}", "${{ item.owner }}"]
