# The same file serves all data centres.
web:
  per_node: 4        # instances that fit on a node
  per_instance: 100  # requests a second that one instance can serve
  least: 3           # in each data centre; at least one per node, because each proxy uses the instances of its node
  total: 12          # in all data centres together
batch:
  per_node: 4
  wanted: 6

image: app
configs: { web: /config/web.yaml, batch: /config/batch.yaml }

# Where the proxies of other data centres reach web.
entries:
  fra: ["10.1.0.1:8000", "10.1.0.2:8000", "10.1.0.3:8000"]
  ams: ["10.2.0.1:8000", "10.2.0.2:8000", "10.2.0.3:8000"]

# Options of datacenters.plan.
policy: { lost_after_ms: 60000 }
