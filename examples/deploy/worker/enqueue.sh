# To add a task by hand: stellwerk run worker sh enqueue.sh NAME
exec redis-cli -e -h "$QUEUE_HOST" -p "$QUEUE_PORT" rpush tasks "${1:?name the task}"
