# Records the next release, once in a run, and removes the oldest. `$protected` is the number of a release to keep however old it is.
# Standard input: the operator, and in a second line what is released.
stack=$1 run=$2 protected=$3 kept_releases=@KEPT_RELEASES@
. ./api.sh
. ./releaseRecords.sh
list_records "$stack" || exit
! has_record_of_run "$run" || exit 0
next=$((${last:-0} + 1))
create_record "$stack" $next "$run" || exit
echo "Release $next of stack $stack"
for title in $titles; do
  number=${title##*_release_}
  number=${number%_*}
  [ $((next - number)) -lt $kept_releases ] || [ "$number" = "$protected" ] || api --request DELETE "http://localhost/configs/$title"
done
