# The number of instances in the whole cluster, and the maximum per node.
instances: 30
max_per_node: 15

# A node is bad if it has at least this many errors a second while it runs fewer instances than wanted.
errors_per_second: 50
after_seconds: 60
# How long a bad node is excluded. The time doubles with each further failure, up to 2 hours.
pause_seconds: 600

image: app
config: /config/django.yaml
