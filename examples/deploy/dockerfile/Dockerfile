# The first stage builds the pages. Only its result goes into the image that runs.
FROM busybox:stable AS pages
WORKDIR /source
COPY pages/ .
RUN mkdir /site && for page in *.txt; do \
      { echo '<!doctype html><meta charset="utf-8">'; sed 's|.*|<p>&</p>|' "$page"; } > "/site/${page%.txt}.html"; \
    done

FROM busybox:stable
COPY --from=pages /site /srv
USER 1000
EXPOSE 8080
CMD ["httpd", "-f", "-p", "8080", "-h", "/srv"]
