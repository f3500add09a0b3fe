# On hosts with 12 cores in all, such as three with four cores each:
#
#   requests a minute   web   worker
#   up to 10 000         10        5
#   more                 20        2
#
# For hosts with other sizes, change both values of cpu in proportion.
name: scaling
image: busybox:stable
files: [www]
memory: 32Mi

run: httpd -f -p 8080 -h /work/www
port: 8080
cpu: 0.5
priority: 10
instances: {min: 10, max: 20, step: 10, requests: 1000/min}

processes:
  worker:
    run: sh -c 'while sleep 5; do echo working; done'
    port: none
    memory: 32Mi
    cpu: 1
    # Without a target, it has its maximum while there is room.
    instances: {min: 2, max: 5}
