/** What the scenarios need to know of one of the library's replicated databases. */
export interface Database {
  /** The name of the example, of its service and of its role. */
  readonly name: string
  readonly roles: readonly string[]
  readonly packages: readonly string[]
  readonly clientPackage: string
  /** The units of a member, the database's first. */
  readonly units: readonly [string, ...string[]]
  readonly folders: readonly [string, ...string[]]
  readonly settingsFile: string
  /** A harmless setting, which takes a number, and the query that shows it. */
  readonly setting: { readonly name: string; readonly query: string }
  /** A setting that the health check passes, and that locks clients out. */
  readonly badSetting: readonly [name: string, value: string]
  /** A shell line that runs `$2` as the owner of `shop` on the address `$1`, with `$PASSWORD`. */
  readonly sql: string
  readonly identityQuery: string
  /** The program that prints the dump. */
  readonly dumper: string
  /** Shell lines that make a stopped member with an empty folder found a cluster of its own. */
  readonly split: string
  /** The same for a member that keeps its data, and so its identity. */
  readonly splitWithData: string
}

export const galera: Database = {
  name: 'galera',
  roles: ['galera'],
  packages: ['mariadb-server', 'galera-4', 'rsync'],
  clientPackage: 'mariadb-client-core',
  units: ['mariadb'],
  folders: ['/var/lib/mysql'],
  settingsFile: '/etc/mysql/mariadb.conf.d/70-cluster.cnf',
  setting: { name: 'max_connections', query: 'select @@max_connections' },
  badSetting: ['bind_address', '127.0.0.1'],
  sql: 'MYSQL_PWD=$PASSWORD timeout 20 mariadb --connect-timeout 2 -h "$1" -u shop -Nse "$2" shop',
  identityQuery: "show status like 'wsrep_cluster_state_uuid'",
  dumper: 'mariadb-dump',
  split: 'mariadb-install-db --user=mysql --skip-test-db --wsrep-on=OFF && galera_new_cluster',
  splitWithData: `sed -i 's/^safe_to_bootstrap:.*/safe_to_bootstrap: 1/' /var/lib/mysql/grastate.dat && galera_new_cluster`,
}

/** etcd remembers which cluster a scope was, so each split needs a scope of its own. */
const leadScope = (
  scope: string,
): string => `sed -i 's/^scope: .*/scope: ${scope}/' /etc/patroni/config.yml && systemctl start patroni
timeout 120 sh -c 'until curl -fs localhost:8008/primary; do sleep 2; done'`

export const patroni: Database = {
  name: 'patroni',
  roles: ['etcd', 'patroni'],
  packages: ['etcd-server', 'etcd-client', 'postgresql-15', 'patroni', 'python3-etcd'],
  clientPackage: 'postgresql-client-15',
  units: ['patroni', 'etcd'],
  folders: ['/var/lib/postgresql/patroni', '/var/lib/etcd'],
  settingsFile: '/etc/patroni/config.yml',
  setting: { name: 'default_statistics_target', query: 'show default_statistics_target' },
  badSetting: ['search_path', 'nowhere'],
  sql: 'PGPASSWORD=$PASSWORD PGCONNECT_TIMEOUT=2 timeout 20 /usr/lib/postgresql/15/bin/psql -h "$1" -U shop -XAtqc "$2" shop',
  identityQuery: 'select system_identifier from pg_control_system()',
  dumper: 'pg_dumpall',
  split: leadScope('emptied'),
  splitWithData: leadScope('other'),
}
