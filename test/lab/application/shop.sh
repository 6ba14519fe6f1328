#!/bin/sh
# The lab's application, by the name with which it is called. `$VERSION` is its image's tag.
PGPASSWORD=$(cat "$DATABASE_PASSWORD_FILE") && export PGPASSWORD PGCONNECT_TIMEOUT=5
sql() { psql "$DATABASE_URL" --quiet --tuples-only --no-align --set ON_ERROR_STOP=1 "$@"; }
case ${0##*/} in
serve)
  httpd -f -p 8080 -h /www &
  trap 'sleep 2; exit' TERM
  wait ;;
migrate)
  sql --command 'create table if not exists starts (n serial, version text)' --command "insert into starts (version) values ('$VERSION')" || exit
  case $VERSION in
  broken) sql --command 'alter table nowhere add column price int' ;;
  slow) sleep 45 && sql --command 'create table orders_slow (n serial)' ;;
  *) sql --command "create table if not exists orders_$VERSION (n serial)" ;;
  esac && echo "migrated to $VERSION" ;;
*)
  # Each request needs the table of this version's migration.
  order=$(sql --command "insert into orders_$VERSION default values returning n" 2>&1) || printf 'Status: 500 Failed\r\n'
  printf 'Content-Type: text/plain\r\n\r\n%s %s\n' "$VERSION" "$order" ;;
esac
