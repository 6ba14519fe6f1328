import { quote } from '../../../src/plan/quote.ts'
import type { Draw } from './draw.ts'
import { type Arguments, callModule, type Case, type Subjects } from './subject.ts'

/** Both servers keep their data in /tmp, and listen on a socket only. */
const WITH_POSTGRESQL = {
  packages: 'postgresql python3-psycopg2',
  // Debian's psql is a Perl script that picks a version, and takes ten times as long as the program.
  standIns: { '/usr/bin/psql': '#!/bin/sh\nexec /usr/lib/postgresql/*/bin/psql "$@"\n' },
  prepare: `bin=$(echo /usr/lib/postgresql/*/bin); mkdir -m 777 /run/postgresql; cd /tmp
runuser -u daemon -- $bin/initdb -N -U postgres -A trust -E UTF8 --locale C /tmp/data
runuser -u daemon -- $bin/pg_ctl -D /tmp/data -l /tmp/data/log -o "-F -h '' -c password_encryption=md5" start
psql -U postgres -c 'CREATE USER "o ""é"' -c 'CREATE DATABASE "d b"'`,
}

const WITH_MARIADB = {
  packages: 'mariadb-server python3-pymysql',
  prepare: `mkdir /run/mysqld; mariadb-install-db --no-defaults --datadir=/tmp/data --skip-test-db
mariadbd --no-defaults --user=root --datadir=/tmp/data --skip-networking &
for _ in $(seq 100); do mysql --no-defaults -e '' && break; sleep 0.3; done`,
}

const psql = (...statements: readonly string[]): string =>
  `psql -qAtX -U postgres ${statements.map(text => `-c ${quote(text)}`).join(' ')}`
const mysql = (statements: string): string =>
  `mysql --no-defaults --default-character-set=utf8mb4 -fNBe ${quote(statements)}`

/** Names that must be quoted in SQL. Each case removes all of them first. */
const NAMES = ['shop', 'A b-é', "it's", 'a"b', 'a`b', 'a\\nb', 'a_%']

const quoteName = (name: string, mark: string): string => mark + name.replaceAll(mark, mark + mark) + mark

/** The import takes a password only from a variable. */
function callWithPassword(draw: Draw, module: string, args: Arguments, setup: string): Case {
  if (draw.chance(50)) return { setup: [setup], tasks: [{ [module]: args }] }
  const vars = { db_password: draw.pick('old-one', `it's "né" \\ $x \`a\``) }
  return { setup: [setup], vars, tasks: [{ [module]: { ...args, password: '{{ db_password }}' } }] }
}

/** Returns an awkward name, or else the plain name with one of the options. */
function drawNameOrOption(
  draw: Draw,
  options: Parameters<Draw['fewKeys']>[1],
): Arguments & { readonly name: string } {
  return draw.chance(50)
    ? { name: draw.pick(...NAMES), ...draw.someKeys(30, { state: ['absent'] }) }
    : { name: 'shop', ...draw.fewKeys(1, options) }
}

const onPostgresql = { machine: WITH_POSTGRESQL, isSlow: true } as const
const onMariadb = { machine: WITH_MARIADB, isSlow: true } as const
const socket = { login_unix_socket: '/run/mysqld/mysqld.sock' }

const OWN_DATABASES = "FROM pg_database WHERE datname !~ '^(template|postgres|d b)'"
const OWN_ROLES = "FROM pg_authid WHERE rolname !~ '^(pg_|postgres|o )'"

const OWN_ACCOUNTS = "FROM mysql.user WHERE user NOT IN ('root', 'mysql', 'mariadb.sys', '')"

const runPrinted = (query: string): string =>
  `printf '%s \\\\gexec\\n' ${quote(query)} | psql -qX -U postgres`

export const DATABASE_CASES: Subjects = {
  postgresql_db: {
    ...onPostgresql,
    inspect: {
      databases: psql(
        `SELECT datname, pg_get_userbyid(datdba), encoding, datcollate, datctype ${OWN_DATABASES} ORDER BY 1`,
      ),
    },
    draw(draw) {
      const args = drawNameOrOption(draw, {
        owner: ['pg_monitor', 'o "é'],
        encoding: ['UTF-8', 'LATIN1'],
        lc_collate: ['C.UTF-8'],
        lc_ctype: ['C.UTF-8'],
        maintenance_db: ['d b'],
        login_unix_socket: ['/run/postgresql'],
        port: [5432],
      })
      return callModule(
        'community.postgresql.postgresql_db',
        { ...args, template: 'template0' },
        runPrinted(`SELECT format('DROP DATABASE %I', datname) ${OWN_DATABASES}`),
        ...draw.several(1, () => psql(`CREATE DATABASE ${quoteName(args.name, '"')}`)),
      )
    },
  },
  postgresql_user: {
    ...onPostgresql,
    inspect: {
      // A hash has a random salt, so the server stores MD5 here. A case that starts with SCRAM shows whether the check knows it.
      roles: psql(
        `SELECT rolname, rolsuper, rolcreatedb, rolcreaterole, rolcanlogin, rolinherit, rolreplication, rolbypassrls, regexp_replace(rolpassword, ':.*', '') ${OWN_ROLES}`,
        'SELECT datname, pg_get_userbyid(grantee), privilege_type FROM pg_database, aclexplode(datacl) WHERE grantee > 10 ORDER BY 1, 2, 3',
      ),
    },
    draw(draw) {
      const args = drawNameOrOption(draw, {
        role_attr_flags: [
          'CREATEDB,NOSUPERUSER',
          'nologin',
          'SUPERUSER,NOINHERIT',
          'REPLICATION,BYPASSRLS,NOCREATEDB,CREATEROLE',
        ],
        priv: ['ALL', 'CONNECT', 'temp/CREATE'],
      })
      const create = `CREATE USER ${quoteName(args.name, '"')} CREATEDB PASSWORD 'old-one'`
      const method = args.name === 'shop' ? draw.pick('md5', 'scram-sha-256') : 'md5'
      return callWithPassword(
        draw,
        'community.postgresql.postgresql_user',
        { ...args, db: 'd b' },
        `${runPrinted(`SELECT format('DROP OWNED BY %I', rolname), format('DROP USER %I', rolname) ${OWN_ROLES}`)}
${draw.pick('', psql(`SET password_encryption = '${method}'`, create))}`,
      )
    },
  },
  postgresql_ext: {
    ...onPostgresql,
    inspect: { extensions: `${psql('SELECT extname FROM pg_extension ORDER BY 1')} 'd b'` },
    draw: draw =>
      callModule(
        'community.postgresql.postgresql_ext',
        {
          name: draw.pick('cube', 'earthdistance', 'uuid-ossp'),
          db: 'd b',
          ...draw.someKeys(40, { cascade: [true], state: ['absent'] }),
        },
        `${psql('DROP EXTENSION IF EXISTS cube, "uuid-ossp" CASCADE', ...draw.several(1, () => `CREATE EXTENSION ${draw.pick('"uuid-ossp"', 'earthdistance CASCADE')}`))} 'd b'`,
      ),
  },
  mysql_db: {
    ...onMariadb,
    inspect: { databases: mysql('SELECT * FROM information_schema.schemata ORDER BY 2') },
    draw(draw) {
      const args = drawNameOrOption(draw, {
        encoding: ['utf8mb4', 'ascii'],
        collation: ['utf8mb4_bin'],
        login_user: ['root'],
        config_file: ['/none'],
      })
      const drops = [...NAMES, 'a_%%']
        .map(name => `DROP DATABASE IF EXISTS ${quoteName(name, '`')};`)
        .join('')
      const create = draw.pick('', `CREATE DATABASE ${quoteName(args.name, '`')}`)
      return callModule('community.mysql.mysql_db', { ...args, ...socket }, mysql(drops + create))
    },
  },
  mysql_user: {
    ...onMariadb,
    inspect: {
      accounts: mysql(`SELECT user, host, plugin, authentication_string ${OWN_ACCOUNTS} ORDER BY 1, 2`),
      privileges: `${mysql(`SELECT concat('SHOW GRANTS FOR ', quote(user), '@', quote(host), ';') ${OWN_ACCOUNTS} ORDER BY 1`)} -r | mysql --no-defaults --default-character-set=utf8mb4 -NB | sort`,
    },
    draw(draw) {
      const args = drawNameOrOption(draw, {
        priv: [
          'shop.*:ALL',
          '*.*:ALL,GRANT',
          'shop.*:SELECT,insert/*.*:PROCESS',
          '*.*:USAGE',
          '`a b`.*:SELECT',
          'a_%.*:LOCK TABLES',
          '`a.b`.*:SELECT',
          "it's é.*:ALL",
        ],
        host: ['%', 'A.example.org'],
      })
      const account = `${quoteName(args.name, '`')}@localhost`
      return callWithPassword(
        draw,
        'community.mysql.mysql_user',
        { ...args, ...socket, ...('priv' in args && draw.someKeys(30, { append_privs: [true] })) },
        mysql(
          `DELETE ${OWN_ACCOUNTS.replace('.user', '.global_priv')}; DELETE FROM mysql.db; FLUSH PRIVILEGES; ${draw.pick('', `GRANT SELECT, DELETE ON shop.* TO ${account} IDENTIFIED BY 'old-one'`)}`,
        ),
      )
    },
  },
}
