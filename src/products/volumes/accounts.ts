// The database accounts that the official Docker images create from environment variables. The images read these variables only
// when they initialize an empty volume.

export interface Account {
  /** The environment variables that may hold the password. Each also has a variant that ends in `_FILE`. */
  readonly passwords: readonly string[]
  /** The variables with the user's name. */
  readonly users: readonly string[]
  readonly defaultUser: string
  /**
   * The command that starts the database's client, and prompts for the old password if necessary. `USER` is a
   * placeholder for the user name.
   */
  readonly client: string
  /** The statement that the user types into the database client to change the password. */
  readonly statement: string
}

export const POSTGRESQL_ACCOUNT: Account = {
  passwords: ['POSTGRES_PASSWORD'],
  users: ['POSTGRES_USER'],
  defaultUser: 'postgres',
  client: 'psql -U USER -d postgres',
  statement: '\\password (it asks, and sends ALTER ROLE)',
}

/**
 * @param setOwnPassword the SQL with which an unprivileged user changes their own password. It differs between MariaDB and MySQL.
 */
export function listMysqlAccounts(program: string, setOwnPassword: string): readonly Account[] {
  const client = `${program} -u USER -p`
  return [
    {
      passwords: ['MARIADB_ROOT_PASSWORD', 'MYSQL_ROOT_PASSWORD'],
      users: [],
      defaultUser: 'root',
      client,
      statement: "alter user if exists root@localhost identified by 'NEW', root@'%' identified by 'NEW';",
    },
    {
      passwords: ['MARIADB_PASSWORD', 'MYSQL_PASSWORD'],
      users: ['MARIADB_USER', 'MYSQL_USER'],
      defaultUser: 'USER',
      client,
      statement: setOwnPassword,
    },
  ]
}

export const MONGODB_ACCOUNT: Account = {
  passwords: ['MONGO_INITDB_ROOT_PASSWORD'],
  users: ['MONGO_INITDB_ROOT_USERNAME'],
  defaultUser: 'USER',
  client: 'mongosh -u USER admin',
  statement: "db.changeUserPassword('USER', passwordPrompt())",
}
