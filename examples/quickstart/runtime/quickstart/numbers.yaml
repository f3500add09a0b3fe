# The scheduler's variables. A change takes effect in the next round.
# In a running quickstart, edit the copy in .stellwerk/config/runtime/quickstart/.

# Requests a minute, over the whole cluster. At the threshold itself the load counts as high.
high_rpm: 10000
# The load is low again only after it stays below this rate for this long. This prevents flapping at the threshold.
low_rpm: 9000
hold_down_seconds: 10

low: { web: 10, worker: 5 }
high: { web: 20, worker: 2 }

# The load generator: requests a minute, times a factor that the buttons of the UI change.
load: { rate: 6000, factor: 2, max_factor: 2 }

# A node that has been silent for this long gets no instances.
peer_timeout_seconds: 15

# A new cluster waits this long for the nodes of nodes.yaml before it starts anything.
settle_seconds: 20

# The image (a folder below the sandbox's image-dir) and the container configs within it.
image: app
configs: { web: /config/web.yaml, worker: /config/worker.yaml, load: /config/load.yaml }
