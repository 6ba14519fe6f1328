# With a random or hashed password for root, the application's user is taken, and only its databases are dumped.
. ./databaseSettings.sh
client=$(command -v mariadb || command -v mysql) dumper=$(command -v mariadb-dump || command -v mysqldump)
connect() { program=$1 && shift && "$program" --host=localhost --protocol=socket --user="$user" --default-character-set=utf8mb4 --max-allowed-packet=1G "$@"; }
session="set sql_mode = '', time_zone = '+00:00', group_concat_max_len = 1000000 /*M! , max_statement_time = 0 */ /*!80003 , max_execution_time = 0, information_schema_stats_expiry = 0 */"
sql() { connect "$client" --batch --raw --skip-column-names --init-command="$session" "$@"; }
root_password=$(setting MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD) app_user=$(setting MARIADB_USER MYSQL_USER) app_password=$(setting MARIADB_PASSWORD MYSQL_PASSWORD)
user=root
export MYSQL_PWD="$root_password"
if [ -z "$MYSQL_PWD" ] && ! sql --execute 'do 1' 2>/dev/null; then
  user=$app_user MYSQL_PWD=$app_password
  [ -n "$user" ] || { echo 'the service has neither MYSQL_ROOT_PASSWORD nor MYSQL_USER, nor their MARIADB_ and _FILE forms' >&2; exit 1; }
fi
# The settings in ~/.my.cnf would override the login and change the dump.
[ -z "$MYSQL_PWD" ] || export HOME=/nonexistent
system="('mysql', 'information_schema', 'performance_schema', 'sys')"
databases="from information_schema.schemata where schema_name not in $system and schema_name not like '#mysql50#%'"
quote() { printf "concat('\140', replace(%s, '\140', '\140\140'), '\140')" "$1"; }
literal() { printf "'%s'" "$(printf %s "$1" | sed "s/[\\\\']/&&/g")"; }
run_all() { printf '%s\n' "$1" | sql --force; }
# `log_in USER PASSWORD` logs in over TCP, or through the socket if the server has no port. It prints the host of the account that it gets.
log_in() { log_in_with_errors "$@" 2>/dev/null; }
log_in_with_errors() (
  port=$(sql --execute 'select if(@@skip_networking, 0, @@port)')
  name=$1 MYSQL_PWD=$2 HOME=/nonexistent
  if [ "$port" = 0 ]; then set --; else set -- --protocol=tcp --host="$own_address" --port="$port" --connect-timeout=60; fi
  [ -n "$name" ] && sql "$@" --user="$name" --execute "select substring_index(current_user(), '@', -1)"
)
# MariaDB dumps the history of system-versioned tables from 10.11 on, but fails if a table is versioned by transaction.
can_dump_history() {
  case $("$dumper" --help) in *dump-history*) ;; *) return 1 ;; esac
  [ "$(sql --execute "select count(*) from information_schema.columns where generation_expression = 'ROW START' and data_type = 'bigint'")" = 0 ]
}
# The dump's program fails at a routine that another account has defined, unless it runs as root.
can_dump_routines() {
  [ "$user" = root ] || [ "$(sql --execute "select count(*) from information_schema.routines where routine_definition is null and routine_schema not in $system")" = 0 ]
}
# The first line of a dump goes on with the hosts of the two accounts that had the passwords of the service's variables, or with -.
uses_variables='-- runbook: hosts of root and of the application:'
