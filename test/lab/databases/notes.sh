#!/bin/sh
# An application on SQLite: it runs the statement in the body of each request. An idle connection keeps the write-ahead log in place.
mkdir -p /www/cgi-bin
printf '%s\n' '#!/bin/sh' 'echo' "head -c \$CONTENT_LENGTH | sqlite3 -bail -cmd '.timeout 20000' '/data/my notes.db' 2>&1 || echo FAILED" >/www/cgi-bin/sql
chmod +x /www/cgi-bin/sql
(echo 'pragma journal_mode = wal; select count(*) from sqlite_master;' && sleep infinity) | sqlite3 '/data/my notes.db' &
exec "$@"
