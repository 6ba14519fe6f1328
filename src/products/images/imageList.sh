# Sets `$list` to the file that caches which images a UCP or DTR installer needs.
# Reading this file is faster than asking the installer.
installer=$1
lists=$HOME/.runbook/images
[ ! -O /var/lib/runbook ] || lists=/var/lib/runbook/images
list=$lists/$(printf %s "$installer" | tr / +)
