// Built-in commands for well-known databases, such as PostgreSQL.
// They follow the variables and entrypoints of the official images:
// github.com/docker-library/{postgres,mysql,redis,mongo}, github.com/MariaDB/mariadb-docker and
// github.com/valkey-io/valkey-container.
import { embedScript } from '../../embed/script.ts'
import type { DatabaseName, VolumeDecision } from '../../playbook/stacks.ts'
import { withStopAtFirstError } from '../../steps/language/stopAtFirstError.ts'
import { type Account, listMysqlAccounts, MONGODB_ACCOUNT, POSTGRESQL_ACCOUNT } from './accounts.ts'
import { isDatabaseServer } from './declared.ts'

/** Shell commands that run in a service's container. `$CONTAINER_ARGUMENTS` has the container's arguments, one in each line. */
export interface DumpCommands {
  readonly dump: string
  /**
   * Loads the dump from standard input. It runs in a temporary copy of the service, which has just initialized an empty volume.
   */
  readonly load: string
  /**
   * Prints a number, such as the row count, with which a restore is verified. If this is '', the dump's size is compared instead.
   */
  readonly count: string
  readonly unit: string
  /**
   * A command that lists the database's tables and row counts (see inventory.sh), or '' if the playbook has its own dump
   * commands. `$IS_COPY` tells the command that it runs in the temporary service that loads a dump.
   */
  readonly inventory: string
  /** Exits with 0 once the database server accepts queries. It is '' if the only way to find out is to try a dump. */
  readonly ready: string
  /**
   * Checks the database's integrity, and exits with 2 if the data is corrupt. It is '' if the database has no such check. The
   * command may modify the data, because it runs only on the copy in a test restore.
   */
  readonly check: string
}

/**
 * Maximum size of a table that gets a checksum. A checksum loads the server as much as a dump, so larger tables are only counted.
 */
const CHECKSUM_BYTES = 256 * 1024 ** 2

/** @param script lists a database's tables, and computes checksums for tables up to the size `$checksum_bytes` */
function buildTableListAndRowCount(script: string): Pick<DumpCommands, 'inventory' | 'count'> {
  const checksumTablesUpTo = (bytes: number): string => `checksum_bytes=${bytes}`
  const listTables = `${checksumTablesUpTo(0)}\ntake_inventory() {\n${script}\n}\nitems=$(take_inventory)`
  const sumRowsOfAllTables = `awk -F '\\t' '{ total += $2 } END { printf "%.0f\\n", total }'`
  return {
    inventory: `${checksumTablesUpTo(CHECKSUM_BYTES)}\n${script}`,
    count: `set -e\n${listTables}\nprintf '%s\\n' "$items" | ${sumRowsOfAllTables}`,
  }
}

const POSTGRESQL = embedScript('products/volumes/postgresql.sh')

const postgresql: DumpCommands = {
  dump: embedScript('products/volumes/postgresqlDump.sh'),
  load: embedScript('products/volumes/postgresqlLoad.sh'),
  ...buildTableListAndRowCount(embedScript('products/volumes/postgresqlInventory.sh')),
  unit: 'rows',
  ready: `${POSTGRESQL}
sql --command 'select 1'`,
  // pg_amcheck came with PostgreSQL 14.
  check: `${POSTGRESQL}
if command -v pg_amcheck >/dev/null; then pg_amcheck --no-password --all --install-missing; else pg_dumpall --no-password >/dev/null; fi`,
}

const mysql: DumpCommands = {
  dump: embedScript('products/volumes/mysqlDump.sh'),
  load: embedScript('products/volumes/mysqlLoad.sh'),
  ...buildTableListAndRowCount(embedScript('products/volumes/mysqlInventory.sh')),
  unit: 'rows',
  ready: `${embedScript('products/volumes/mysql.sh')}
sql --execute 'do 1'`,
  check: embedScript('products/volumes/mysqlCheck.sh'),
}

const REDIS = embedScript('products/volumes/redis.sh')

const redis: DumpCommands = {
  dump: embedScript('products/volumes/redisDump.sh'),
  // Redis reads a dump only at startup, so write the dump to the file that it will read. With `appendonly`, Redis reads just the
  // append-only file, but that file may begin with a dump.
  load: `${REDIS}
folder=$(config dir) file=$(config dbfilename) appends=$(config appendonly) log=$(config appendfilename) logs=$(config appenddirname)
cli config set save '' && cli config set appendonly no && cd "$folder" || exit
if [ "$appends" = yes ]; then
  file=\${log:-appendonly.aof}
  [ -z "$logs" ] || rm -r "./$logs"
fi
cat >"$file"`,
  ...buildTableListAndRowCount(embedScript('products/volumes/redisInventory.sh')),
  unit: 'keys',
  ready: `${REDIS}
cli dbsize`,
  // No check is needed, because Redis verifies the dump's checksum when it starts.
  check: '',
}

const MONGODB = embedScript('products/volumes/mongodb.sh')

const mongodb: DumpCommands = {
  dump: `${MONGODB}
run_tool mongodump`,
  load: embedScript('products/volumes/mongodbLoad.sh'),
  ...buildTableListAndRowCount(embedScript('products/volumes/mongodbInventory.sh')),
  unit: 'documents',
  ready: `${MONGODB}
run_js 'listDatabases()'`,
  check: `${MONGODB}
run_js "for (const database of listDatabases()) for (const { name, type } of listCollections(database))
  if (type != 'view' && !database.getCollection(name).validate().valid) { print('error in', database.getName(), name); quit(2) }"`,
}

/** The settings files in a database server's volume. They are restored together with the dump. */
interface Settings {
  /** The `find` expression that selects the settings files, such as `-name *.conf`. */
  readonly tests: string
  /** The file that holds the database's major version. Settings files are not restored into a different major version. */
  readonly versionFile?: string
  /**
   * A command that writes the service's current password into the restored settings files. Set for databases whose settings files
   * are restored before the server first starts.
   */
  readonly renewLogin?: string
}

export interface Server {
  readonly commands: DumpCommands
  /**
   * The database's comment prefix, such as `--`. Runbook appends a list of the tables to each dump as comments, so that the
   * database's own client can still load the dump.
   */
  readonly commentMark: string
  /**
   * File name patterns (for `find -name`) that identify a volume of this database in a test restore.
   * Empty if another database's patterns already cover it: MariaDB and MySQL have the same files.
   */
  readonly files: readonly string[]
  /**
   * A regular expression for the command line of the temporary server that the image starts to initialize a volume. The
   * expression must not match its own source text, hence brackets as in `networkin[g]`.
   */
  readonly temporaryServer?: string
  readonly settings?: Settings
  /** True if a loaded dump takes full effect immediately, so that a restore can verify the data without restarting the server. */
  readonly loadsLive?: true
  /** True if a test restore accepts database files that were copied while the server was writing to them. */
  readonly allowsLiveCopy?: true
  /** The accounts whose passwords stay the same when the service's environment variables change. */
  readonly accounts: readonly Account[]
  readonly versions: {
    /** How many components of the version number make up the major version: 1 for PostgreSQL 17, and 2 for MariaDB 11.4. */
    readonly majorParts: 1 | 2
    /**
     * Tells the user how a newer major version takes over the existing data files. If absent, an upgrade
     * needs a dump and a reload.
     */
    readonly upgrade?: string
  }
}

const redisServer = {
  accounts: [],
  versions: { majorParts: 1, upgrade: 'The new server reads the old files' } as const,
  commands: redis,
  commentMark: '#',
  settings: {
    tests: '! -name *.rdb ! -name *.aof ! -name *.manifest ! -name *.log ! -name *.pid',
    renewLogin: embedScript('products/volumes/redisRenewLogin.sh'),
  },
}

export const SERVERS: Record<Exclude<DatabaseName, 'sqlite'>, Server> = {
  postgresql: {
    commands: postgresql,
    accounts: [POSTGRESQL_ACCOUNT],
    versions: { majorParts: 1 },
    commentMark: '--',
    files: ['PG_VERSION'],
    loadsLive: true,
    temporaryServer: "listen_addresses=('')?( |$)",
    settings: {
      tests: '-name *.conf -o -name *.crt -o -name *.key -o -name *.pem',
      versionFile: 'PG_VERSION',
    },
  },
  mariadb: {
    commands: mysql,
    accounts: listMysqlAccounts('mariadb', "set password = password('NEW');"),
    versions: {
      majorParts: 2,
      upgrade: 'Give the service MARIADB_AUTO_UPGRADE=1, so that it runs mariadb-upgrade',
    },
    commentMark: '--',
    files: ['ibdata1'],
    temporaryServer: '--skip-networkin[g]',
  },
  mysql: {
    commands: mysql,
    accounts: listMysqlAccounts('mysql', "set password = 'NEW';"),
    versions: { majorParts: 2, upgrade: 'The new server converts the files, but cannot skip an LTS version' },
    commentMark: '--',
    files: [],
    settings: { tests: '-name mysqld-auto.cnf -o -name *.pem' },
  },
  redis: { ...redisServer, files: ["'*.rdb'", "'*.aof'"], allowsLiveCopy: true },
  valkey: { ...redisServer, files: [] },
  mongodb: {
    commands: mongodb,
    accounts: [MONGODB_ACCOUNT],
    versions: {
      majorParts: 2,
      upgrade:
        'Upgrade one major version at a time, and run setFeatureCompatibilityVersion after each upgrade',
    },
    commentMark: '#',
    files: ['WiredTiger'],
    temporaryServer: 'entrypoint-temp-mongo[d]',
  },
}

export const findServer = (database: DatabaseName | undefined): Server | undefined =>
  isDatabaseServer(database) ? SERVERS[database] : undefined

export const isDumped = (decision: VolumeDecision | undefined): boolean =>
  isDatabaseServer(decision?.database) || decision?.dump !== undefined

/**
 * Returns the built-in commands for a known database, or the playbook's own `dump` and `load` commands. Returns undefined if the
 * volume is not backed up by a dump.
 */
export function findDumpCommands(decision: VolumeDecision | undefined): DumpCommands | undefined {
  const { database, dump, load = '', count } = decision ?? {}
  if (isDatabaseServer(database))
    return { ...SERVERS[database].commands, ...(count !== undefined && { count }) }
  if (dump === undefined) return undefined
  const unit = count ? 'rows' : 'bytes'
  const scripts = { dump: withStopAtFirstError(dump), load: withStopAtFirstError(load) }
  return { ...scripts, count: count ?? '', unit, ready: '', check: '', inventory: '' }
}
