# An image with a server as its default program needs only this line.
image: busybox:stable

files: [www]
run: httpd -f -p 8080 -h /work/www
memory: 32Mi
