# The load first drops what init scripts have created. The superuser exists already, so its line is left out.
. ./postgresql.sh
others="from pg_database where datname not in ('postgres', 'template0', 'template1')"
run_each "select format('alter database %I is_template false', datname), format('drop database %I', datname) $others"
for database in template1 postgres; do
  PGDATABASE=$database
  run_each "select format('drop owned by %I cascade', rolname) from pg_roles where rolname <> current_user and rolname !~ '^pg_'"
done
run_each "select format('drop role %I', rolname) from pg_roles where rolname <> current_user and rolname !~ '^pg_'"
superuser=$(sql --command 'select quote_ident(current_user)')
{
  while IFS= read -r line; do
    case $line in "CREATE ROLE $superuser;") break ;; "DROP ROLE IF EXISTS $superuser;") continue ;; esac
    printf '%s\n' "$line"
  done
  cat
} | sql
