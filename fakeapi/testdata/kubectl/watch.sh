# Usage: sh watch.sh
#
# Prints a watch of ConfigMaps. After the first event, it labels and deletes the ConfigMap
# "settings". Then it creates the ConfigMap "end", whose event shows that all earlier ones have arrived.
events=$TMPDIR/events
mkfifo "$events"
kubectl get configmaps --watch --output-watch-events >"$events" &
while IFS= read -r line; do
  case $line in ADDED*' end '*) break ;; esac
  printf '%s\n' "$line"
  case $line in ADDED*' settings '*)
    kubectl label configmap settings seen=yes
    kubectl delete configmap settings
    kubectl create configmap end
    ;;
  esac >/dev/null </dev/null
done <"$events"
kill $!
rm "$events"
kubectl delete configmap end >/dev/null
