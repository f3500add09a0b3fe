# Finishes the current task before it ends.
trap 'stopping=yes' TERM

while [ -z "$stopping" ]; do
  if reply=$(redis-cli -e -h "$QUEUE_HOST" -p "$QUEUE_PORT" blpop tasks 1); then
    [ -z "$reply" ] || echo "Hello from the worker: ${reply#tasks?} is done"
  else
    sleep 1
  fi
done
