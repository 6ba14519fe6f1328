# Starts watchWork.sh if the plan asks for that. It gets a session of its own, so that its work is not taken for the script's.
if [ -n "${RB_WATCH_WORK:-}" ]; then
  unset RB_WATCH_WORK
  setsid sh -s $$ "${notes:+$notes/errors}" >/dev/null <<'WATCH_WORK' &
. ./watchWork.sh
WATCH_WORK
fi
