#!/bin/sh
answer=$(mariadb --defaults-extra-file=/var/lib/mysql/.my-healthcheck.cnf --skip-column-names -e 'select @@skip_networking') && [ "$answer" = 0 ]
