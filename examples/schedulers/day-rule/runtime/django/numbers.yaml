# Requests a minute over the whole cluster. At `up` itself the load counts as high.
up: 10000
down: 9000
hold_seconds: 300

low: { django: 10, celery: 5 }
high: { django: 20, celery: 2 }

# The rate at which the instance counts approach these targets, per second.
start_per_second: 5
stop_per_second: 1

image: app
configs: { django: /config/django.yaml, celery: /config/celery.yaml }
