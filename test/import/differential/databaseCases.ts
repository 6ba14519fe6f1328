import type { Draw } from './draw.ts'
import type { Arguments, Case, Subjects } from './subject.ts'

/** Both servers keep their data in /tmp, and listen on a socket only. */
const WITH_POSTGRESQL = {
  packages: 'postgresql python3-psycopg2',
  prepare: `bin=$(echo /usr/lib/postgresql/*/bin); mkdir -m 777 /run/postgresql; cd /tmp
runuser -u daemon -- $bin/initdb -N -U postgres -A trust -E UTF8 --locale C /tmp/data
runuser -u daemon -- $bin/pg_ctl -D /tmp/data -l /tmp/data/log -o "-F -h ''" start`,
}

const WITH_MARIADB = {
  packages: 'mariadb-server python3-pymysql',
  prepare: `mkdir /run/mysqld; mariadb-install-db --no-defaults --datadir=/tmp/data --skip-test-db
mariadbd --no-defaults --user=root --datadir=/tmp/data --skip-networking &
for _ in $(seq 100); do mysql --no-defaults -e '' && break; sleep 0.3; done`,
}

const psql = (...statements: readonly string[]): string =>
  `psql -qAtX -U postgres ${statements.map(text => `-c "${text}"`).join(' ')}`
const mysql = (statements: string): string => `mysql --no-defaults -fNBe "${statements}"`

/** The import takes a password only from a variable. */
function callWithPassword(draw: Draw, module: string, args: Arguments, setup: string): Case {
  if (draw.chance(40)) return { setup: [setup], tasks: [{ [module]: args }] }
  const vars = { db_password: draw.pick('old-one', `it's "new" \\ $x`) }
  return { setup: [setup], vars, tasks: [{ [module]: { ...args, password: '{{ db_password }}' } }] }
}

const onPostgresql = { machine: WITH_POSTGRESQL, isSlow: true } as const
const onMariadb = { machine: WITH_MARIADB, isSlow: true } as const
const socket = { login_unix_socket: '/run/mysqld/mysqld.sock' }

export const DATABASE_CASES: Subjects = {
  postgresql_db: {
    ...onPostgresql,
    inspect: {
      databases: psql(
        'SELECT datname, pg_get_userbyid(datdba), encoding, datcollate FROM pg_database ORDER BY 1',
      ),
    },
    draw: draw => ({
      setup: [psql('DROP DATABASE IF EXISTS \\"A b\\"', draw.pick('SELECT', 'CREATE DATABASE \\"A b\\"'))],
      tasks: [
        {
          'community.postgresql.postgresql_db': {
            name: 'A b',
            template: 'template0',
            ...draw.someKeys(35, {
              owner: ['pg_monitor'],
              encoding: ['UTF-8', 'LATIN1'],
              lc_collate: ['C'],
              state: ['absent'],
            }),
          },
        },
      ],
    }),
  },
  postgresql_user: {
    ...onPostgresql,
    inspect: {
      // A hash has a random salt, so the server stores MD5 here. A case that starts with SCRAM shows whether the check knows it.
      roles: psql(
        "SELECT rolsuper, rolcreatedb, rolcanlogin, rolinherit, left(rolpassword, 14) FROM pg_authid WHERE rolname = 'ann'",
        "SELECT privilege_type FROM pg_database, aclexplode(datacl) WHERE pg_get_userbyid(grantee) = 'ann' ORDER BY 1",
      ),
      password: psql("SELECT rolpassword FROM pg_authid WHERE rolname = 'ann' AND rolpassword LIKE 'md5%'"),
    },
    draw: draw =>
      callWithPassword(
        draw,
        'community.postgresql.postgresql_user',
        {
          name: 'ann',
          db: 'postgres',
          ...draw.someKeys(35, {
            role_attr_flags: ['CREATEDB,NOSUPERUSER', 'nologin', 'SUPERUSER,NOINHERIT'],
            priv: ['ALL', 'CONNECT'],
          }),
          ...draw.someKeys(10, { state: ['absent'] }),
        },
        `${psql('DROP OWNED BY ann', 'DROP USER ann', 'ALTER USER postgres SET password_encryption = md5')}
${psql(`SET password_encryption = '${draw.pick('md5', 'scram-sha-256')}'`, draw.pick('SELECT', "CREATE USER ann CREATEDB PASSWORD 'old-one'"))}`,
      ),
  },
  postgresql_ext: {
    ...onPostgresql,
    inspect: { extensions: psql('SELECT extname FROM pg_extension ORDER BY 1') },
    draw: draw => ({
      setup: [psql('DROP EXTENSION IF EXISTS cube CASCADE', draw.pick('SELECT', 'CREATE EXTENSION cube'))],
      tasks: [
        {
          'community.postgresql.postgresql_ext': {
            name: draw.pick('cube', 'earthdistance'),
            db: 'postgres',
            ...draw.someKeys(40, { cascade: [true], state: ['absent'] }),
          },
        },
      ],
    }),
  },
  mysql_db: {
    ...onMariadb,
    inspect: { databases: mysql('SELECT * FROM information_schema.schemata ORDER BY 2') },
    draw: draw => ({
      setup: [mysql(`DROP DATABASE IF EXISTS shop; ${draw.pick('', 'CREATE DATABASE shop')}`)],
      tasks: [
        {
          'community.mysql.mysql_db': {
            name: 'shop',
            ...socket,
            ...draw.someKeys(40, { encoding: ['utf8mb4'], collation: ['utf8mb4_bin'], state: ['absent'] }),
          },
        },
      ],
    }),
  },
  mysql_user: {
    ...onMariadb,
    inspect: {
      accounts: mysql(
        "SELECT host, plugin, authentication_string FROM mysql.user WHERE user = 'ann' ORDER BY 1",
      ),
      privileges: `for host in localhost %; do ${mysql("SHOW GRANTS FOR ann@'$host'")} 2>/dev/null || :; done`,
    },
    draw: draw =>
      callWithPassword(
        draw,
        'community.mysql.mysql_user',
        {
          name: 'ann',
          ...socket,
          ...draw.someKeys(70, {
            priv: ['shop.*:ALL', '*.*:ALL,GRANT', 'shop.*:SELECT,insert/*.*:PROCESS', '*.*:USAGE'],
          }),
          ...draw.someKeys(20, { host: ['%'], append_privs: [true], state: ['absent'] }),
        },
        mysql(
          `DROP USER IF EXISTS ann@localhost, ann@'%'; ${draw.pick('', "GRANT SELECT, DELETE ON shop.* TO ann@localhost IDENTIFIED BY 'old-one'")}`,
        ),
      ),
  },
}
