# Start of a script that acts as a client of DTR. Stdin: a curl configuration with the login.
set -u
registry=$1 port=$2 repository=$3 ref=$4
config=$(cat)
name=${registry%:*}
own=https://$registry url=https://$name:$port
