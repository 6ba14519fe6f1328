// The databases that a playbook names in one line. The commands follow the variables and entrypoints of the official images:
// github.com/docker-library/{postgres,mysql,redis}, github.com/MariaDB/mariadb-docker and github.com/valkey-io/valkey-container.
import type { DatabaseName, VolumeDecision } from '../../playbook/stacks.ts'
import { isDatabaseServer } from './declared.ts'

/** Shell commands that run in a service's container. `$CONTAINER_ARGUMENTS` has the container's arguments, one in each line. */
export interface DumpCommands {
  readonly dump: string
  /** Reads the dump on standard input, in a copy of the service that has just set an empty volume up. */
  readonly load: string
  /** Prints one number; '' if the dump's size is compared. */
  readonly count: string
  readonly unit: string
  /** Ends with 0 once the server answers; '' if only a dump can tell. */
  readonly ready: string
  /** Fails if the data is corrupt; '' if there is no such check. Only a trial runs it, so it may change the copy. */
  readonly check: string
}

/** `setting NAME…` prints the first of these variables that is set, or else the content of the file in its NAME_FILE. */
const SETTINGS = `set -e
setting() {
  for variable; do
    eval "value=\\\${$variable:-} file=\\\${\${variable}_FILE:-}"
    [ -n "$value" ] || [ -z "$file" ] || value=$(cat "$file")
    [ -z "$value" ] || break
  done
  printf %s "$value"
}
sum() { awk '{ total += $1 } END { printf "%.0f\\n", total }'; }`

const POSTGRESQL = `${SETTINGS}
unset PGHOST PGHOSTADDR PGSERVICE
PGUSER=$(setting POSTGRES_USER) PGPASSWORD=$(setting POSTGRES_PASSWORD)
export PGUSER="\${PGUSER:-postgres}" PGPASSWORD PGDATABASE=postgres PGOPTIONS='-c client_min_messages=warning -c statement_timeout=0'
sql() { psql --no-psqlrc --no-password --quiet --no-align --tuples-only --set ON_ERROR_STOP=1 "$@"; }
run_each() { printf '%s \\\\gexec\\n' "$1" | sql; }`

const OTHER_ROLES = "from pg_roles where rolname <> current_user and rolname !~ '^pg_'"

const postgresql: DumpCommands = {
  dump: `${POSTGRESQL}
pg_dumpall --no-password --clean --if-exists`,
  // The load first drops what init scripts have created. The superuser exists already, so its line is left out.
  load: `${POSTGRESQL}
others="from pg_database where datname not in ('postgres', 'template0', 'template1')"
run_each "select format('alter database %I is_template false', datname), format('drop database %I', datname) $others"
for database in template1 postgres; do
  PGDATABASE=$database
  run_each "select format('drop owned by %I cascade', rolname) ${OTHER_ROLES}"
done
run_each "select format('drop role %I', rolname) ${OTHER_ROLES}"
superuser=$(sql --command 'select quote_ident(current_user)')
{
  while IFS= read -r line; do
    case $line in "CREATE ROLE $superuser;") break ;; "DROP ROLE IF EXISTS $superuser;") continue ;; esac
    printf '%s\\n' "$line"
  done
  cat
} | sql`,
  count: `${POSTGRESQL}
databases=$(sql --command 'select datname from pg_database where datallowconn')
printf '%s\\n' "$databases" | while IFS= read -r PGDATABASE; do
  run_each "select format('select count(*) from only %s', oid::regclass) from pg_class where relkind = 'r' and relpersistence <> 't'
    and relnamespace not in ('pg_catalog'::regnamespace, 'information_schema'::regnamespace)" || :
done | sum`,
  unit: 'rows',
  ready: `${POSTGRESQL}
sql --command 'select 1'`,
  // pg_amcheck came with PostgreSQL 14.
  check: `${POSTGRESQL}
if command -v pg_amcheck >/dev/null; then pg_amcheck --no-password --all --install-missing; else pg_dumpall --no-password >/dev/null; fi`,
}

/** With a random or hashed password for root, the application's user is taken, and only its databases are dumped. */
const MYSQL = `${SETTINGS}
client=$(command -v mariadb || command -v mysql) dumper=$(command -v mariadb-dump || command -v mysqldump)
connect() { program=$1 && shift && "$program" --host=localhost --protocol=socket --user="$user" --default-character-set=utf8mb4 --max-allowed-packet=1G "$@"; }
sql() { connect "$client" --batch --raw --skip-column-names "$@"; }
user=root MYSQL_PWD=$(setting MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD)
export MYSQL_PWD
if [ -z "$MYSQL_PWD" ] && ! sql --execute 'do 1' 2>/dev/null; then
  user=$(setting MARIADB_USER MYSQL_USER) MYSQL_PWD=$(setting MARIADB_PASSWORD MYSQL_PASSWORD)
  [ -n "$user" ] || { echo 'the service has neither MYSQL_ROOT_PASSWORD nor MYSQL_USER, nor their MARIADB_ and _FILE forms' >&2; exit 1; }
fi
system="('mysql', 'information_schema', 'performance_schema', 'sys')"
databases="from information_schema.schemata where schema_name not in $system and schema_name not like '#mysql50#%'"
quote() { printf "concat('\\140', replace(%s, '\\140', '\\140\\140'), '\\140')" "$1"; }
statement_per_table() {
  sql --execute "select concat('$1 ', $(quote table_schema), '.', $(quote table_name), ';') from information_schema.tables
    where table_schema not in $system and table_type in ('BASE TABLE', 'SYSTEM VERSIONED')"
}
run_all() { printf '%s\\n' "$1" | sql --force; }`

const ACCOUNT_TABLES =
  'global_priv user db tables_priv columns_priv procs_priv proxies_priv roles_mapping global_grants default_roles role_edges'

const mysql: DumpCommands = {
  // The entrypoint gives root and the health check's user their passwords in each new volume, so those two are not dumped.
  dump: `${MYSQL}
options='--single-transaction --no-tablespaces --hex-blob'
case $("$dumper" --help) in *set-gtid-purged*) options="$options --set-gtid-purged=OFF" ;; esac
if [ "$user" = root ]; then
  echo 'USE mysql;'
  tables=$(sql --execute "select table_name from information_schema.tables where table_schema = 'mysql' and table_type = 'BASE TABLE'
    and instr(' ${ACCOUNT_TABLES} ', concat(' ', table_name, ' '))")
  for table in $tables; do
    case $table in global_priv | user) rows="not (user = 'healthcheck' or user = 'root' and host = 'localhost')" ;; *) rows=true ;; esac
    echo "DELETE FROM $table WHERE $rows;"
    connect "$dumper" $options --no-create-info --complete-insert --skip-add-locks --skip-disable-keys --skip-triggers --where="$rows" mysql "$table"
  done
  echo 'FLUSH PRIVILEGES;'
fi
names=$(sql --execute "select schema_name $databases")
set --
while IFS= read -r name; do [ -z "$name" ] || set -- "$@" "$name"; done <<END
$names
END
[ $# = 0 ] || connect "$dumper" $options --routines --events --databases -- "$@"`,
  load: `${MYSQL}
drops=$(sql --execute "select concat('DROP DATABASE ', $(quote schema_name), ';') $databases")
{
  [ "$user" != root ] || echo 'SET sql_log_bin = 0; SET GLOBAL log_bin_trust_function_creators = 1;'
  printf '%s\\n' 'SET foreign_key_checks = 0;' "$drops"
  cat
} | sql --binary-mode`,
  count: `${MYSQL}
counts=$(statement_per_table 'SELECT count(*) FROM')
run_all "$counts" | sum`,
  unit: 'rows',
  ready: `${MYSQL}
sql --execute 'do 1'`,
  check: `${MYSQL}
checks=$(statement_per_table 'CHECK TABLE')
report=$(run_all "$checks")
printf '%s\\n' "$report" | awk -F '\\t' 'tolower($3) == "error" { print; isCorrupt = 1 } END { exit isCorrupt }'`,
}

/** The images have no variable for the password. It is taken from `--requirepass`, or from the variables that are customary. */
const REDIS = `${SETTINGS}
client=$(command -v valkey-cli || command -v redis-cli)
argument() { printf '%s\\n' "\${CONTAINER_ARGUMENTS:-}" | sed -n "/^--$1\\$/ { n; p; }"; }
port=$(argument port)
cli() { "$client" -e -p "\${port:-6379}" "$@"; }
config() { answer=$(cli config get "$1") && printf '%s\\n' "$answer" | sed 1d; }
case $(cli ping 2>&1) in *NOAUTH*)
  REDISCLI_AUTH=$(argument requirepass)
  [ -n "$REDISCLI_AUTH" ] || REDISCLI_AUTH=$(setting REDIS_PASSWORD VALKEY_PASSWORD)
  [ -n "$REDISCLI_AUTH" ] || { echo 'the server wants a password: give the service REDIS_PASSWORD or REDIS_PASSWORD_FILE' >&2; exit 1; }
  export REDISCLI_AUTH
esac`

const redis: DumpCommands = {
  // On standard output, the client would leave the end mark of the transfer in the dump.
  dump: `${REDIS}
file=$(mktemp)
trap 'rm -f "$file"' EXIT
said=$(cli --rdb "$file" 2>&1) || { echo "$said" >&2; exit 1; }
cat "$file"`,
  // A server reads a dump only when it starts. With `appendonly` it reads that file alone, which may begin with a dump.
  load: `${REDIS}
folder=$(config dir) file=$(config dbfilename) appends=$(config appendonly) log=$(config appendfilename) logs=$(config appenddirname)
cli config set save '' && cli config set appendonly no && cd "$folder" || exit
if [ "$appends" = yes ]; then
  file=\${log:-appendonly.aof}
  [ -z "$logs" ] || rm -r "./$logs"
fi
cat >"$file"`,
  // Keys that expire may be gone by the time of a restore.
  count: `${REDIS}
keyspace=$(cli info keyspace)
printf '%s\\n' "$keyspace" | awk -F '[=,]' '/^db/ { print $2 - $4 }' | sum`,
  unit: 'keys',
  ready: `${REDIS}
cli dbsize`,
  // The server has compared the dump's checksum when it started.
  check: '',
}

interface Server {
  readonly commands: DumpCommands
  /** Shell words for `find -name`, by which a trial recognizes the server's volume. Empty if another row has the same files. */
  readonly files: readonly string[]
  /** True if a trial accepts a copy of these files that was made while they changed. */
  readonly allowsLiveCopy?: true
}

export const SERVERS: Record<Exclude<DatabaseName, 'sqlite'>, Server> = {
  postgresql: { commands: postgresql, files: ['PG_VERSION'] },
  mariadb: { commands: mysql, files: ['ibdata1'] },
  mysql: { commands: mysql, files: [] },
  redis: { commands: redis, files: ["'*.rdb'", "'*.aof'"], allowsLiveCopy: true },
  valkey: { commands: redis, files: [] },
}

/**
 * SQLite has no server, and most images lack its program. So its volume is copied, with a snapshot in place of each database.
 * These commands run on the node, for the database in `$file`. The snapshot's transaction keeps writers from starting it over.
 */
export const SQLITE = {
  snapshot: `sqlite3 -bail "$file" '.timeout 60000' begin 'select count(*) from sqlite_master' '.backup snapshot.db' >/dev/null`,
  count: `statements=$(sqlite3 "$file" "select printf('select count(*) from \\"%w\\";', name) from sqlite_master
    where type = 'table' and rootpage > 0 and name not glob 'sqlite_*'") && printf '%s\\n' "$statements" | sqlite3 "$file"`,
  check: `sqlite3 "$file" 'pragma integrity_check(3)'`,
}

/** Returns the commands of a known server, or else the decision's own. Undefined if the volume is not dumped. */
export function findDumpCommands(decision: VolumeDecision | undefined): DumpCommands | undefined {
  const { database, dump, load = '', count } = decision ?? {}
  if (isDatabaseServer(database))
    return { ...SERVERS[database].commands, ...(count !== undefined && { count }) }
  if (dump === undefined) return undefined
  return { dump, load, count: count ?? '', unit: count ? 'rows' : 'bytes', ready: '', check: '' }
}
