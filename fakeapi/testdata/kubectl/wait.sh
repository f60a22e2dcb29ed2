# Usage: sh wait.sh CONDITION LOG COMMAND...
#
# Runs kubectl wait for the ConfigMap "settings". Runs COMMAND once, after kubectl has logged a line
# that contains LOG, so that kubectl has to wait for the change.
condition=$1 log=$2
shift 2
{ kubectl wait configmap/settings --for="$condition" --timeout=10s -v=6 2>&1 || echo "exit status $?"; } |
  while IFS= read -r line; do
    case $line in
    I[0-9]*"$log"*)
      "$@" >/dev/null </dev/null
      set -- true
      ;;
    I[0-9]*) ;; # other log lines
    *) printf '%s\n' "$line" ;;
    esac
  done
