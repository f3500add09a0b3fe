FROM node:22-alpine
RUN apk add --no-cache postgresql-client redis
# A new volume gets the owner of this folder.
RUN mkdir /uploads && chown node:node /uploads
WORKDIR /app
COPY app/ .
USER node
CMD ["node", "web.mjs"]
