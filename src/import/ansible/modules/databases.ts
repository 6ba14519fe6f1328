import { embedScript } from '../../../embed/script.ts'
import type { ModuleArgs } from '../args.ts'
import { stringifyValue } from '../celValue.ts'
import { isSecretVariable, SECRET_NOT_COPIED } from '../secretValues.ts'
import {
  type ConvertedStep,
  type ModuleConverter,
  type ModuleTable,
  checkedCommandAsUser,
  shellScript,
  type TaskContext,
  defaultToEmptyString,
} from '../task.ts'
import { UnsupportedError } from '../unsupported.ts'

type Environment = { readonly [name: string]: string }

/**
 * Turns Ansible module arguments into environment variables.
 * @param argumentNamesByVariable maps each variable to a space-separated list of the argument's name and its aliases
 */
function readArgumentsAsEnv(args: ModuleArgs, argumentNamesByVariable: Environment): Environment {
  const entries = Object.entries(argumentNamesByVariable).map(([name, keys]) => {
    const [key = '', ...aliases] = keys.split(' ')
    const given = args.peek(key)
    if (given !== undefined && !stringifyValue(given).includes('{{') && isSecretVariable(key, given))
      throw new UnsupportedError(SECRET_NOT_COPIED)
    return [name, defaultToEmptyString(args.optionalText(key, ...aliases))] as const
  })
  return Object.fromEntries(entries.filter(([, value]) => value !== ''))
}

/** Builds a step that runs the `change` script unless `check` succeeds. Inputs go in `env`, because some are passwords. */
function createScriptStep(change: string, check: string, env: Environment, task: TaskContext): ConvertedStep {
  const { command } = checkedCommandAsUser(task, shellScript(change), shellScript(check))
  return { command: { ...command, env: { ...env } } }
}

const POSTGRESQL_LOGIN = {
  PGHOST: 'login_host host',
  PGPORT: 'port login_port',
  PGUSER: 'login_user login',
  PGPASSWORD: 'login_password',
  SOCKET: 'login_unix_socket unix_socket',
}

const DEFINE_SQL_FUNCTION = `case $PGHOST in '' | localhost) export PGHOST="\${SOCKET:-$PGHOST}" ;; esac
sql() { printf '%s\\n' "$QUERY" | psql -qAtXw -U "\${PGUSER:-postgres}" -v ON_ERROR_STOP=1 -v "name=$NAME" "$@"; }`

/** Matches the psql variables in a query, such as `:'owner'`. Skips `:'name'`, which the shell function `sql` always sets. */
const QUERY_PARAMETER = /(?<=:')(?!name')\w+/g

/**
 * Each query ends in the psql variable `:run`. The check sets it to `;`, which prints the generated SQL statements.
 * The actual change sets it to `\gexec`, which executes them.
 */
const END_OF_QUERY_VARIABLE = 'run'
const PRINT_RESULT = ';'
const EXECUTE_RESULT_AS_SQL = '\\gexec'

const asIrreversible = (step: ConvertedStep): ConvertedStep => ({ risk: 'irreversible', ...step })

/** Builds a PostgreSQL step. Each query returns the SQL statements that are still needed, and the step then executes them. */
function createStepRunningGeneratedSql(
  generators: readonly string[],
  env: Environment,
  task: TaskContext,
): ConvertedStep {
  const QUERY = generators.map(query => `${query} :${END_OF_QUERY_VARIABLE}`).join('\n')
  const variables = new Set(QUERY.match(QUERY_PARAMETER))
  const variablesFromEnv = [...variables].map(name => `-v "${name}=$${name.toUpperCase()}"`)
  const runQueryEndedBy = (terminator: string): string =>
    ['sql', ...variablesFromEnv, `-v '${END_OF_QUERY_VARIABLE}=${terminator}'`].join(' ')
  const nothingIsLeftToDo = `${DEFINE_SQL_FUNCTION}\nleft=$(${runQueryEndedBy(PRINT_RESULT)}) && [ -z "$left" ]`
  const change = `${DEFINE_SQL_FUNCTION}\n${runQueryEndedBy(EXECUTE_RESULT_AS_SQL)}`
  return createScriptStep(change, nothingIsLeftToDo, { ...env, QUERY }, task)
}

const convertPostgresqlDatabase: ModuleConverter = (args, task) => {
  const options = ['owner', 'template', 'encoding', 'lc_collate', 'lc_ctype']
  const env = readArgumentsAsEnv(args, {
    ...POSTGRESQL_LOGIN,
    NAME: 'name db',
    ...Object.fromEntries(options.map(key => [key.toUpperCase(), key])),
  })
  const login = { PGDATABASE: args.text('maintenance_db') ?? 'postgres', ...env }
  const existing = "FROM pg_database WHERE datname = :'name'"
  const drop = `SELECT format('DROP DATABASE %I', datname) ${existing}`
  if (args.isStateAbsent()) return asIrreversible(createStepRunningGeneratedSql([drop], login, task))
  const given = options.filter(key => Object.hasOwn(env, key.toUpperCase()))
  const clauses = given.map(
    key => `, ' ${key} ' || quote_${/owner|template/.test(key) ? 'ident' : 'literal'}(nullif(:'${key}', ''))`,
  )
  const create = `SELECT concat('CREATE DATABASE ', quote_ident(:'name')${clauses.join('')}) WHERE NOT EXISTS (SELECT ${existing})`
  const setOwner = `SELECT format('ALTER DATABASE %I OWNER TO %I', datname, :'owner') ${existing} AND :'owner' NOT IN ('', pg_get_userbyid(datdba))`
  return createStepRunningGeneratedSql([create, ...(given.includes('owner') ? [setOwner] : [])], login, task)
}

const SET_ROLE_FLAGS = `SELECT format('ALTER USER %I %s', rolname, flag) FROM pg_roles, regexp_split_to_table(upper(:'flags'), ',') AS flag
WHERE rolname = :'name' AND flag <> ''
AND (to_jsonb(pg_roles) ->> ('rol' || replace(replace(lower(regexp_replace(flag, '^NO', '')), 'superuser', 'super'), 'login', 'canlogin')))::bool IS DISTINCT FROM (flag !~ '^NO')`

/**
 * SQL that generates the missing GRANT statements. If `priv` has several lists separated by '/', only the last list is used, as
 * in Ansible.
 */
const GRANT_ON_DATABASE = `SELECT format('GRANT %s ON DATABASE %I TO %I', privilege, datname, :'name')
FROM pg_database, regexp_split_to_table(replace(upper(regexp_replace(:'priv', '.*/', '')), 'ALL', 'CREATE,CONNECT,TEMPORARY'), ' *, *') AS privilege
WHERE datname = current_database() AND privilege <> '' AND NOT EXISTS (
  SELECT FROM aclexplode(datacl) WHERE pg_get_userbyid(grantee) = :'name' AND privilege_type LIKE privilege || '%')`

/** Python script that checks $PASSWORD against the PostgreSQL password hash on stdin (SCRAM-SHA-256 [RFC 5802] or MD5). */
const MATCHES_PASSWORD = `import base64, hashlib, hmac, os, re, sys
stored, password = sys.stdin.read().strip(), os.environb[b"PASSWORD"]
same = stored in (password.decode(errors="replace"), "md5" + hashlib.md5(password + os.environb[b"NAME"]).hexdigest())
if stored.startswith("SCRAM") and not same:
  _, rounds, salt, _, key = re.split("[$:]", stored)
  salted = hashlib.pbkdf2_hmac("sha256", password, base64.b64decode(salt), int(rounds))
  same = hmac.new(salted, b"Server Key", "sha256").digest() == base64.b64decode(key)
sys.exit(not same)`

const convertPostgresqlUser: ModuleConverter = (args, task) => {
  args.requireDefaults({ encrypted: true, no_password_changes: false, fail_on_user: true })
  const { PASSWORD, ...env } = readArgumentsAsEnv(args, {
    ...POSTGRESQL_LOGIN,
    NAME: 'name user',
    PGDATABASE: 'db login_db',
    FLAGS: 'role_attr_flags',
    PRIV: 'priv',
    PASSWORD: 'password',
  })
  const existing = "FROM pg_roles WHERE rolname = :'name'"
  const drop = `SELECT format('DROP USER %I', rolname) ${existing}`
  if (args.isStateAbsent()) return asIrreversible(createStepRunningGeneratedSql([drop], env, task))
  if (task.scope.mayMatch(env['PRIV'] ?? '', /:/)) throw new UnsupportedError('privileges on tables')
  const create = `SELECT format('CREATE USER %I', :'name') WHERE NOT EXISTS (SELECT ${existing})`
  const updates = [...(env['FLAGS'] ? [SET_ROLE_FLAGS] : []), ...(env['PRIV'] ? [GRANT_ON_DATABASE] : [])]
  const role = createStepRunningGeneratedSql([create, ...updates], env, task)
  if (PASSWORD === undefined) return role
  task.scope.warn(
    'an empty password leaves the stored password unchanged, and checking a password needs python3 on the host',
  )
  const QUERY = `\\set password \`printenv PASSWORD\`\nALTER USER :"name" PASSWORD :'password';`
  const check = `${DEFINE_SQL_FUNCTION}\n[ -z "$PASSWORD" ] || QUERY="SELECT rolpassword FROM pg_authid WHERE rolname = :'name';" sql | python3 -c '${MATCHES_PASSWORD}'`
  const change = `${DEFINE_SQL_FUNCTION}\n[ -z "$PASSWORD" ] || sql`
  const setPassword = createScriptStep(change, check, { ...env, PASSWORD, QUERY }, task)
  return [role, { purpose: 'password', ...setPassword }]
}

const convertPostgresqlExtension: ModuleConverter = (args, task) => {
  const env = readArgumentsAsEnv(args, { ...POSTGRESQL_LOGIN, NAME: 'name ext', PGDATABASE: 'db login_db' })
  const cascade = args.flag('cascade') === true ? ' CASCADE' : ''
  const existing = "FROM pg_extension WHERE extname = :'name'"
  const drop = `SELECT format('DROP EXTENSION %I${cascade}', extname) ${existing}`
  if (args.isStateAbsent()) return asIrreversible(createStepRunningGeneratedSql([drop], env, task))
  const create = `SELECT format('CREATE EXTENSION %I${cascade}', :'name') WHERE NOT EXISTS (SELECT ${existing})`
  return createStepRunningGeneratedSql([create], env, task)
}

const MYSQL_LOGIN = {
  LOGIN_USER: 'login_user',
  LOGIN_PASSWORD: 'login_password',
  LOGIN_HOST: 'login_host',
  LOGIN_PORT: 'login_port',
  LOGIN_SOCKET: 'login_unix_socket',
  CONFIG_FILE: 'config_file',
}

/** Shell helpers for MySQL: `sql` runs the client, passing the credentials through a pipe. `text` and `name` quote for SQL. */
const MYSQL = String.raw`option() { [ -z "$2" ] || printf '%s="%s"\n' "$1" "$(printf %s "$2" | sed 's/[\\"]/\\&/g')"; }
options() {
  cat "$(printenv CONFIG_FILE | grep . || echo ~/.my.cnf)" 2>/dev/null; printf '\n[client]\n'
  option user "$LOGIN_USER"; option password "$LOGIN_PASSWORD"; option socket "$LOGIN_SOCKET"
  [ -n "$LOGIN_SOCKET" ] || { option host "$LOGIN_HOST"; option port "$LOGIN_PORT"; }
}
sql() { { options | mysql --defaults-file=/dev/fd/3 --default-character-set=utf8mb4 --binary-mode -NBr 3<&0 <&4; } 4<&0; }
text() { printf "CONVERT(X'%s' USING utf8mb4) COLLATE utf8mb4_bin" "$(printf %s "$1" | od -An -v -tx1 | tr -d ' \n')"; }
name() { mark=$(printf '\140'); printf '%s' "$mark$(printf %s "$1" | sed "s/$mark/&&/g")$mark"; }`

/** Builds a MySQL step that executes the SQL statements printed by the given shell code. It is skipped if none are printed. */
function createMysqlStep(printPendingSql: string, env: Environment, task: TaskContext): ConvertedStep {
  const script = `${MYSQL}\nneeded=$(${printPendingSql}) &&`
  return createScriptStep(`${script} printf '%s\\n' "$needed" | sql`, `${script} [ -z "$needed" ]`, env, task)
}

const convertMysqlDatabase: ModuleConverter = (args, task) => {
  const env = readArgumentsAsEnv(args, {
    ...MYSQL_LOGIN,
    NAME: 'name db',
    ENCODING: 'encoding',
    COLLATION: 'collation',
  })
  if (task.scope.mayMatch(env['NAME'] ?? '', /[,[]|^[\s`]|\s$/))
    throw new UnsupportedError('the task must name one database, without quotes or surrounding spaces')
  if (args.text('target') !== undefined) throw new UnsupportedError("'target' has no runbook equivalent")
  const count =
    'count=$(echo "SELECT count(*) FROM information_schema.schemata WHERE schema_name = $(text "$NAME")" | sql) || exit'
  const drop = `${count}\n[ "$count" = 0 ] || printf %s "DROP DATABASE $(name "$NAME")"`
  if (args.isStateAbsent()) return asIrreversible(createMysqlStep(drop, env, task))
  const options = '${ENCODING:+CHARACTER SET $(name "$ENCODING")} ${COLLATION:+COLLATE $(name "$COLLATION")}'
  const create = `${count}\n[ "$count" != 0 ] || printf %s "CREATE DATABASE $(name "$NAME") ${options}"`
  return createMysqlStep(create, env, task)
}

const FIND_ACCOUNT = `account=$(echo "SELECT concat(quote($(text "$NAME")), '@', quote($(text "$ACCOUNT_HOST")))" | sql) || exit
row="FROM mysql.user WHERE user = $(text "$NAME") AND host = lower($(text "$ACCOUNT_HOST"))"`

const LIST_GRANTS = embedScript('import/ansible/modules/listGrants.sh')

const convertMysqlUser: ModuleConverter = (args, task) => {
  args.requireDefaults({
    host_all: false,
    encrypted: false,
    update_password: 'always',
    check_implicit_admin: false,
  })
  const given = readArgumentsAsEnv(args, {
    ...MYSQL_LOGIN,
    NAME: 'name user',
    ACCOUNT_HOST: 'host',
    PASSWORD: 'password',
    PRIV: 'priv',
  })
  const findAccount = `: "\${ACCOUNT_HOST:=localhost}"\n${FIND_ACCOUNT}`
  const appends = args.flag('append_privs') === true
  const drop = `${findAccount}\necho "SELECT concat('DROP USER ', $(text "$account")) $row" | sql`
  if (args.isStateAbsent()) return asIrreversible(createMysqlStep(drop, given, task))
  if (task.scope.mayMatch(given['PRIV'] ?? '', /[({]|REQUIRE|(^|\/) *(FUNCTION|PROCEDURE) /i))
    throw new UnsupportedError(
      "privileges on columns or routines, or as a map, are not supported: write e.g. 'shop.*:SELECT,INSERT'",
    )
  if (task.scope.mayMatch(given['NAME'] ?? '', /['\\]/))
    task.scope.warn(
      'with a quote or backslash in the name, Ansible reports a change or fails in a second run',
    )
  if (given['PRIV'] !== undefined && !appends)
    task.scope.warn('other privileges of an existing account are not revoked')
  const printPendingSql = `${findAccount}
hash="concat('*', upper(sha1(unhex(sha1($(text "$PASSWORD"))))))"
echo "SELECT concat('CREATE USER ', $(text "$account"), ';') FROM dual WHERE NOT EXISTS (SELECT 1 $row);" | sql || exit
[ -z "$PASSWORD" ] || echo "SELECT concat('ALTER USER ', $(text "$account"), ' IDENTIFIED WITH mysql_native_password AS ', quote($hash), ';')
  FROM dual WHERE NOT EXISTS (SELECT 1 $row AND authentication_string = binary $hash)" | sql || exit
${LIST_GRANTS}`
  return createMysqlStep(printPendingSql, given, task)
}

export const databaseModules: ModuleTable = {
  mysql_db: convertMysqlDatabase,
  mysql_user: convertMysqlUser,
  postgresql_db: convertPostgresqlDatabase,
  postgresql_ext: convertPostgresqlExtension,
  postgresql_user: convertPostgresqlUser,
}
