#!/bin/sh
chown -R redis . && umask 077 && exec gosu redis "$@"
