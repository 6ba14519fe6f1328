// The databases that a playbook names in one line. The commands follow the variables and entrypoints of the official images:
// github.com/docker-library/{postgres,mysql,redis}, github.com/MariaDB/mariadb-docker and github.com/valkey-io/valkey-container.
import { embedScript } from '../../embed/script.ts'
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

const POSTGRESQL = embedScript('products/volumes/postgresql.sh')

const postgresql: DumpCommands = {
  dump: `${POSTGRESQL}
pg_dumpall --no-password --clean --if-exists`,
  load: embedScript('products/volumes/postgresqlLoad.sh'),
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

const MYSQL = embedScript('products/volumes/mysql.sh')

const mysql: DumpCommands = {
  dump: embedScript('products/volumes/mysqlDump.sh'),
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

const REDIS = embedScript('products/volumes/redis.sh')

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

/** Returns the commands of a known server, or else the decision's own. Undefined if the volume is not dumped. */
export function findDumpCommands(decision: VolumeDecision | undefined): DumpCommands | undefined {
  const { database, dump, load = '', count } = decision ?? {}
  if (isDatabaseServer(database))
    return { ...SERVERS[database].commands, ...(count !== undefined && { count }) }
  if (dump === undefined) return undefined
  return { dump, load, count: count ?? '', unit: count ? 'rows' : 'bytes', ready: '', check: '' }
}
