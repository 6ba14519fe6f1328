# Start of each command for PostgreSQL. `run_each QUERY` runs the statements that the query prints.
# shellcheck disable=SC2120
. ./databaseSettings.sh
unset PGHOST PGHOSTADDR PGSERVICE
PGUSER=$(setting POSTGRES_USER) PGPASSWORD=$(setting POSTGRES_PASSWORD)
export PGUSER="${PGUSER:-postgres}" PGPASSWORD PGDATABASE=postgres PGOPTIONS='-c client_min_messages=warning -c statement_timeout=0'
sql() { psql --no-psqlrc --no-password --quiet --no-align --tuples-only --set ON_ERROR_STOP=1 "$@"; }
run_each() { printf '%s \\gexec\n' "$1" | sql; }
