# With a random or hashed password for root, the application's user is taken, and only its databases are dumped.
. ./databaseSettings.sh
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
quote() { printf "concat('\140', replace(%s, '\140', '\140\140'), '\140')" "$1"; }
statement_per_table() {
  sql --execute "select concat('$1 ', $(quote table_schema), '.', $(quote table_name), ';') from information_schema.tables
    where table_schema not in $system and table_type in ('BASE TABLE', 'SYSTEM VERSIONED')"
}
run_all() { printf '%s\n' "$1" | sql --force; }
